import type { Caveat } from './caveats.ts';
import { changeRows, oldUseRows } from './clients.ts';
import type { Report } from './content.ts';
import { verdictOf } from './headline.ts';

const STYLE = `
:root { color-scheme: light dark; font: 15px/1.5 Inter, system-ui, sans-serif; }
body { max-width: 960px; margin: 0 auto; padding: 24px 20px; overflow-wrap: break-word; background: Canvas; }
h1 { padding-bottom: 12px; border-bottom: 3px solid #f0b429; }
h2 { margin: 32px 0 8px; font-size: 1.15rem; }
dl { display: grid; grid-template-columns: max-content minmax(0, 1fr); gap: 6px 24px; }
dt { font-weight: 600; }
dd { margin: 0; }
table { width: 100%; table-layout: fixed; border-collapse: collapse; font-size: 0.92rem; }
th, td { padding: 6px 10px; border-bottom: 1px solid #8884; text-align: left; vertical-align: top; }
th { background: #8882; }
@media (width < 800px) {
  dl, table, tbody, tr, td { display: block; }
  dd { margin-bottom: 6px; }
  tr { padding: 8px 0; border-bottom: 1px solid #8884; }
  tr:first-child { display: none; }
  td { padding: 0; border: 0; }
  td::before { content: attr(data-label) ": "; font-weight: 600; }
}
.success { border-left: 4px solid #2da44e; background: #2da44e22; }
.warning { border-left: 4px solid #f0b429; background: #f0b42922; }
.danger { border-left: 4px solid #e5484d; background: #e5484d22; }
ul.warning { padding: 12px 16px 12px 32px; }
#result { padding: 12px 16px; font-size: 1.1rem; font-weight: 600; }
#proof th:nth-child(-n + 2) { width: 11%; }
#proof th:nth-child(4) { width: 33%; }
#proof td:nth-child(4) { white-space: pre-line; }
`;

/** One self-contained page with no script and no external resource. */
export function reportHtml(report: Report, caveats: readonly Caveat[]): string {
  const { secrets = [], clusterName, endpoint = 'Not recorded' } = report;
  const gaps = caveats.filter(({ isStanding }) => !isStanding).map(({ text }) => text);
  const limits = caveats.filter(({ isStanding }) => isStanding).map(({ text }) => text);
  const verdict = verdictOf(secrets, gaps.length);
  const proofs = secrets
    .filter(({ result, answer }) => result !== 'not rotated' || answer !== '')
    .map((row) => ({ ...row, where: byService(row.where) }));
  const details = {
    'Stored as': report.cluster,
    Operation: `${report.operation} (${report.type}, UID ${report.uid})`,
    'Requested by': report.requestedBy ?? 'Not recorded',
    ...(report.confirmations?.length && { Confirmed: report.confirmations.join(' ') }),
    Started: report.startedAt,
    Completed: report.completedAt,
    ...(report.objectsRewritten !== undefined && { 'Objects rewritten': `${report.objectsRewritten}` }),
    Generated: `${report.generatedAt} by Ichor ${report.ichorVersion}`,
    'Signing CA': `${report.signedBy.target}, SHA-256 ${report.signedBy.fingerprint}`,
  };
  return [
    '<!doctype html>',
    '<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">',
    `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">`,
    `${tag('title', `Rotation report: ${clusterName ?? report.cluster}, ${report.operation}`)}<style>${STYLE}</style></head><body><main>`,
    '<h1>Rotation report</h1>',
    ...terms({ Cluster: clusterName ?? `Name not recorded (stored as ${report.cluster})`, Endpoint: endpoint }),
    tag('p', verdict.text, ` id="result" class="${verdict.tone}"`),
    '<div id="proof">',
    ...table('Old secrets', proofs, {
      target: 'Secret',
      result: 'Result',
      how: 'Tried',
      where: 'Where',
      answer: 'Answer',
    }),
    '</div>',
    ...list('Not verified', gaps, ' class="warning"'),
    ...list('Only you can change', report.leftToUser ?? [], ' class="warning"'),
    '<h2>Operation</h2>',
    ...terms(details),
    ...table('Use of old credentials', oldUseRows(report), {
      client: 'Client',
      credential: 'Credential',
      last: 'Last use',
      seen: 'First seen',
    }),
    ...table('Changes in access', changeRows(report), { change: 'Change', item: 'Access' }),
    ...table('Replaced', report.replaced, { target: 'Target', old: 'Old SHA-256', new: 'New SHA-256' }),
    ...table('Old credentials rejected', report.rejected, { what: 'Test', response: 'Response' }),
    ...table('Checks passed', report.checks, { check: 'Check', time: 'Time', message: 'Result' }),
    ...table('Nodes', report.nodes, { name: 'Name', role: 'Role', talos: 'Talos', kubernetes: 'Kubernetes' }),
    ...table('Actions in the web UI and API', report.userActions, { time: 'Time', message: 'Action' }),
    '<h2>Signature</h2><p>A browser does not check the signature of this page. Get the CA certificate from the',
    "cluster's owner and run <code>ichor operation report --verify FILE --ca-file CA.crt</code>.</p>",
    ...list('Standing limits', limits),
    '</main></body></html>',
    '',
  ].join('\n');
}

/** Turns a list such as `apid of cp1 (ADDRESS), apid of w1 (ADDRESS)` into one line for each service, with its nodes. */
function byService(where: string): string {
  const places = where.split(', ').map((place) => /^(?:the )?(.+) of (\S+)(?: \(.*\))?$/.exec(place));
  if (!places.every((place) => place !== null)) return where;
  return [...Map.groupBy(places, ([, service]) => service)]
    .map(([service, group]) => `${service}: ${[...new Set(group.map(([, , node]) => node))].join(', ')}`)
    .join('\n');
}

function terms(values: Readonly<Record<string, string>>): string[] {
  return ['<dl>', ...Object.entries(values).map(([name, value]) => tag('dt', name) + tag('dd', value)), '</dl>'];
}

function list(title: string, lines: readonly string[], attributes = ''): string[] {
  if (lines.length === 0) return [];
  return [`${tag('h2', title)}<ul${attributes}>`, ...lines.map((line) => tag('li', line)), '</ul>'];
}

function table<Key extends string>(
  title: string,
  rows: readonly { readonly [K in NoInfer<Key>]?: string | undefined }[],
  columns: Record<Key, string>,
): string[] {
  if (rows.length === 0) return [];
  const keys = Object.keys(columns) as Key[];
  return [
    `${tag('h2', title)}<table><tr>${keys.map((key) => tag('th', columns[key])).join('')}</tr>`,
    ...rows.map(
      (row) => `<tr>${keys.map((key) => tag('td', row[key] ?? '–', ` data-label="${columns[key]}"`)).join('')}</tr>`,
    ),
    '</table>',
  ];
}

/**
 * An HTML element with escaped text. Every value must enter the page through it. `attributes` is not escaped, so it
 * must be a constant.
 */
function tag(name: string, text: string, attributes = ''): string {
  return `<${name}${attributes}>${text.replaceAll(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`)}</${name}>`;
}
