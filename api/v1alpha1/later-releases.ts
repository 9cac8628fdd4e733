import { z } from 'zod';
import { TalosOperation } from './operation.ts';

// A later release may store fields and values that this one does not know. Ichor shows and exports such an object, and
// keeps what it does not know. It does not act on it.

/** Ends a message about something that this release does not know. */
export const UPGRADE_ADVICE = 'If a later release wrote that, upgrade Ichor';

/** An operation cannot even be listed without knowing these. */
const ESSENTIAL = ['spec.type', 'status.phase'];

type Schema = z.core.$ZodType;
type Fields = Readonly<Record<string, unknown>>;

/** A field that a schema lacks, or a value that its enum lacks. */
export interface Unknown {
  readonly kind: 'field' | 'value';
  readonly path: string;
}

/** Everything in a stored value that its schema does not know. */
export function unknownIn(schema: Schema, value: unknown, path: readonly string[] = []): Unknown[] {
  const own = unwrapped(schema);
  if (own instanceof z.ZodEnum)
    return typeof value === 'string' && !own.options.includes(value) ? [{ kind: 'value', path: path.join('.') }] : [];
  if (own instanceof z.ZodArray && Array.isArray(value))
    return value.flatMap((each, index) => unknownIn(own.element, each, [...path, String(index)]));
  if (!(own instanceof z.ZodObject && isFields(value))) return [];
  return Object.entries(value).flatMap(([name, each]): Unknown[] => {
    if (Object.hasOwn(own.shape, name)) return unknownIn(own.shape[name], each, [...path, name]);
    return each === undefined ? [] : [{ kind: 'field', path: [...path, name].join('.') }];
  });
}

/** Says what is unknown, as the rest of a sentence that starts with the object's name; `undefined` if nothing is. */
export function unknownProblem([first, ...more]: readonly Unknown[]): string | undefined {
  const others = more.length > 0 ? `, and ${more.length} more` : '';
  return first && `has an unknown ${first.kind} at ${first.path}${others}. ${UPGRADE_ADVICE}`;
}

/** Why this release must not act on a stored operation, if it must not. */
export function whyNotUnderstood(operation: TalosOperation): string | undefined {
  return unknownProblem(unknownIn(TalosOperation, operation));
}

/**
 * Validates a stored operation. In the `tolerated` parts, unknown fields and values stay as they are.
 *
 * @throws {z.ZodError} for anything else
 */
export function parseStoredOperation(value: unknown, tolerated: readonly ('spec' | 'status')[]): TalosOperation {
  const parsed = TalosOperation.safeParse(value, { reportInput: true });
  if (parsed.success) return parsed.data;
  const isTolerated = (issue: z.core.$ZodIssue): boolean =>
    isUnknown(issue) && tolerated.some((part) => part === issue.path[0]) && !ESSENTIAL.includes(issue.path.join('.'));
  const issues = parsed.error.issues.filter((issue) => !isTolerated(issue));
  if (issues.length > 0) throw new z.ZodError(issues);
  // The schema has no defaults and no transforms, so the value is what parsing would return.
  return value as TalosOperation;
}

/** Names each invalid field of an error from {@link parseStoredOperation}. */
export function operationProblems({ issues }: z.ZodError): string {
  const problems = issues.map(({ path, message }) => `${path.join('.') || 'the operation'}: ${message}`);
  return problems.join('; ') + (issues.some(isUnknown) ? `. ${UPGRADE_ADVICE}` : '');
}

/** Adds the fields of `stored` that the schema does not know to `next`, which replaces it. */
export function withUnknownFields(schema: Schema, stored: unknown, next: unknown): unknown {
  const own = unwrapped(schema);
  if (unknownIn(own, stored).length === 0) return next;
  if (own instanceof z.ZodArray && Array.isArray(stored) && Array.isArray(next))
    return next.map((item) => withUnknownFields(own.element, earlierItem(own.element, item, stored, next), item));
  if (!(own instanceof z.ZodObject && isFields(stored) && isFields(next))) return next;
  return Object.fromEntries([
    ...Object.entries(next).map(([name, each]) => [
      name,
      Object.hasOwn(own.shape, name) ? withUnknownFields(own.shape[name], stored[name], each) : each,
    ]),
    ...Object.entries(stored).filter(([name]) => !Object.hasOwn(own.shape, name)),
  ]);
}

/** The stored item of a list that `item` replaces: one with the same known fields, or the only one of its name or type. */
function earlierItem(schema: Schema, item: unknown, stored: readonly unknown[], next: readonly unknown[]): unknown {
  const id = (each: unknown): unknown => (isFields(each) ? (each.name ?? each.type) : undefined);
  const [before, after] = [stored, next].map((items) => items.filter((each) => id(each) === id(item)));
  if (id(item) !== undefined && before?.length === 1 && after?.length === 1) return before[0];
  return before?.find((each) => contains(each, item) && contains(withUnknownFields(schema, each, item), each));
}

/** Whether a value has every field of `part`, at every depth. */
function contains(value: unknown, part: unknown): boolean {
  if (typeof value !== 'object' || typeof part !== 'object' || value === null || part === null) return value === part;
  return Object.entries(part).every(([name, each]) => contains((value as Fields)[name], each));
}

function isUnknown(issue: z.core.$ZodIssue): boolean {
  return issue.code === 'unrecognized_keys' || (issue.code === 'invalid_value' && typeof issue.input === 'string');
}

function unwrapped(schema: Schema): Schema {
  const { def } = schema._zod;
  return 'innerType' in def ? unwrapped(def.innerType as Schema) : schema;
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
