import { TALOS_MARK_PREFIX, UNKNOWN_ROLE } from '../../rotation/clients/model.ts';
import { printable } from '../../rotation/clients/printable.ts';
import type { Request } from './ledger.ts';

/** One line of apid's log. */
export interface ApidLine {
  /** Milliseconds since the epoch. */
  readonly time: number;
  /** Absent if the line is not about a call. */
  readonly request?: Request;
}

const TIME = /^(\d{4})\/(\d\d)\/(\d\d) (\d\d:\d\d:\d\d(?:\.\d+)?) /;
const CALL = /^\S+ \S+ (?:\S+: )?\w+ \[\/\S+\] \S+ (?:unary|stream) /;
const ORGANIZATIONS = / \{parsed peer's certificate orgs \[([^\]]{0,1000})\]/;
const LOOPBACK = /^(127\.0\.0\.1|\[::1\]|localhost)(:\d+)?$/;
const METADATA = ' (:authority=';

/**
 * Parses `DATE TIME FILE: CODE [METHOD] DURATION stream MESSAGE {NOTES} (KEY=VALUE;…)`. Talos before 1.14 logs no notes
 * and no peer. Returns `undefined` for a malformed line.
 */
export function parseApidLine(line: string): ApidLine | undefined {
  const [, year, month, day, clock] = TIME.exec(line) ?? [];
  const time = Date.parse(`${year}-${month}-${day}T${clock}Z`);
  if (Number.isNaN(time)) return undefined;
  if (!CALL.test(line)) return { time };
  const start = line.indexOf(METADATA);
  if (start < 0) return undefined;
  const metadata = line.slice(start + 2, line.lastIndexOf(')')).split(';');
  const value = (key: string): string | undefined =>
    metadata.find((pair) => pair.startsWith(`${key}=`))?.slice(key.length + 1);
  const organizations = ORGANIZATIONS.exec(line.slice(0, start))?.[1]?.split(' ');
  const roles = organizations?.filter((name) => name !== '' && !name.startsWith(TALOS_MARK_PREFIX)).sort();
  const agent = printable(value('user-agent') ?? '');
  // Detect a call that another node's apid forwarded. That node's log has the real client.
  const isForwarded = value('proxyfrom') !== undefined && (roles?.includes('os:impersonator') ?? true);
  // For talosctl health, the node calls its own apid.
  const isLocal = [value('peer'), value(':authority')].every((address) => LOOPBACK.test(address ?? ''));
  return {
    time,
    request: {
      api: 'talos',
      user: roles === undefined ? UNKNOWN_ROLE : printable(roles.join('+')) || '(no-role)',
      credential: 'certificate',
      credentialId: printable(organizations?.find((name) => name.startsWith(TALOS_MARK_PREFIX)) ?? '', 80),
      agent,
      address: printable((value('peer') ?? '').replace(/:\d+$/, '').replaceAll(/^\[|\]$/g, ''), 45),
      isOwn: isForwarded || isLocal || /^ichor( |$)/.test(agent),
      time,
      isCounted: true,
    },
  };
}
