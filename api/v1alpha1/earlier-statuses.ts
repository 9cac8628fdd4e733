import type { Intent, Remedy } from './remedy.ts';
import type { Subject } from './subject.ts';

// Releases up to 0.5.0 stored no `subject` and no `intent`. This is the only file that recovers them from text. Its
// patterns describe what those releases wrote, so they must not follow a change of wording.

const CONNECTION_ERROR = /[:;] ((?:unreachable|timeout|interrupted|untrusted-\w+|unauthorized|server-error): .*)/s;

/** The subject of a stored status or history entry. `nodes` are the names that an earlier message may mention. */
export function subjectOf(
  { subject, message }: { readonly message: string; readonly subject?: Subject | undefined },
  nodes: readonly string[] = [],
): Subject {
  return (
    subject ?? {
      // Any later name is a proxy or a peer.
      node: message.match(/\w(?:[\w.-]*\w)?/g)?.find((word) => nodes.includes(word)),
      component: message.includes('kube-apiserver') ? 'kube-apiserver' : undefined,
      error: CONNECTION_ERROR.exec(message)?.[1],
      admittedBehind: /^waiting for operation (\S+)\. /.exec(message)?.[1],
    }
  );
}

/** The intent of a stored remedy, if it has one. */
export function intentOf({ intent, field, args = [] }: Remedy): Intent | undefined {
  if (intent !== undefined) return intent;
  const named = (flag: string): string[] | undefined =>
    args.includes(flag) ? args[args.indexOf(flag) + 1]?.split(',') : undefined;
  const [group, verb, operation] = args;
  const excludeNodes = named('--exclude-node');
  if (group === 'operation' && verb === 'abort') return { kind: 'abort', operation };
  if (field === 'spec.excludeNodes') return { kind: 'exclude', excludeNodes };
  if (group !== 'config') return undefined;
  const trustRetiredCa = args.includes('--trust-retired-ca');
  return { kind: 'repair', approveNodes: named('--approve-node'), excludeNodes, trustRetiredCa };
}
