/** Joins the first `limit` names for a message and counts the rest. */
export function someNames(names: readonly string[], limit = 5, total: number = names.length): string {
  const more = total - limit;
  return `${names.slice(0, limit).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
