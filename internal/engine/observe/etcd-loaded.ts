import { etcdClientProfile } from '../../../pkg/pki/index.ts';
import { ETCD_ROOT, SECRET_STATUS } from '../../../pkg/talos/index.ts';
import type { KnownMachine } from '../../rotation/context.ts';
import type { EtcdLoadedReading, MachineObservation, Reading } from '../../rotation/observation.ts';
import type { IssueLeaf } from '../identities.ts';
import type { CaChange } from '../material.ts';
import type { Session } from '../session.ts';
import { readingOf } from '../unknown.ts';
import { readCurrentPod } from './api-server.ts';
import { isForItsTime, locate } from './refusals.ts';

/** The input for reading whether a control plane has loaded its etcd CAs. */
export interface LoadedInput {
  readonly session: Session;
  readonly machine: KnownMachine;
  readonly change: CaChange;
  readonly issueLeaf: IssueLeaf;
  readonly now: number;
}

/** Reads the evidence that can spare a control plane its reboot. Nothing that the node reports replaces a probe. */
export function observeEtcdLoaded(input: LoadedInput): Promise<Reading<EtcdLoadedReading>> {
  const { session, machine } = input;
  const { apiServers: [container] = [], standing } = machine.talos.value;
  return readingOf(async () => {
    const [[root, files], pod, newCa, oldCa] = await Promise.all([
      session.talos(machine, (client) => Promise.all([client.get(ETCD_ROOT), client.get(SECRET_STATUS)])),
      container === undefined ? undefined : readCurrentPod(session, machine, container),
      answerTo(input, 'new'),
      standing.etcd.stage === 'Dropping' ? answerTo(input, 'old') : undefined,
    ]);
    return {
      casAt: root?.metadata.updated,
      apiServerFilesAt: files?.metadata.updated,
      apiServerStartedAt: pod?.startedAt,
      newCa,
      oldCa,
    };
  });
}

/** Whether this host cannot get that evidence. Without `allowIndirect`, Issuing needs the peer port too. */
export async function isEtcdClosed(
  { connections }: Session,
  machine: MachineObservation,
  allowIndirect: boolean,
): Promise<boolean> {
  const ports = allowIndirect ? [2379] : [2379, 2380];
  const host = locate(machine).etcdAddress ?? machine.address;
  const probes = await Promise.all(ports.map((port) => connections.probeTls({ host, port, trust: [] })));
  return probes.some(({ chain }) => chain.length === 0);
}

/** What etcd's client port answers to a certificate of the old or the new CA. */
async function answerTo(
  { session, machine, change, issueLeaf, now }: LoadedInput,
  signer: 'old' | 'new',
): Promise<EtcdLoadedReading['newCa']> {
  const profile = { ...etcdClientProfile({ now }), validityMs: 3_600_000, anySigner: true };
  const probe = await session.connections.probeTls({
    host: locate(machine).etcdAddress ?? machine.address,
    port: 2379,
    alpn: ['h2'],
    trust: [change.old.certificate, change.new.certificate],
    credentials: await issueLeaf(change[signer], profile),
  });
  if (probe.verdict === 'accepted') return 'accepted';
  if (probe.verdict === 'untrusted-client' && !isForItsTime(probe, change, now)) return 'refused';
  throw new Error(`etcd's port 2379 cannot be checked (${probe.verdict}: ${probe.detail})`);
}
