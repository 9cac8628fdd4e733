import { withoutStack } from '../../../../internal/simulator/without-stack.ts';
import { Secret } from '../../../../pkg/pki/index.ts';
import { type CallOptions, TalosError, type TalosErrorKind, type TalosMachine } from '../../../../pkg/talos/index.ts';
import { delay, slowly, type Viewer } from './delay.ts';
import type { ViewFault } from './view-faults.ts';

type TalosView = Extract<ViewFault, { what: 'talos-view' }>;

/** The default deadline of a read, as in `pkg/talos`. */
const READ_MS = 10_000;

/** A YAML alias bomb with nine levels of nine aliases each. */
const ALIAS_BOMB = [
  'a0: &a0 [x]',
  ...Array.from({ length: 9 }, (_, at) => `a${at + 1}: &a${at + 1} [${Array(9).fill(`*a${at}`).join(', ')}]`),
  'version: v1alpha1',
  'machine: *a9',
  '',
].join('\n');

/** Wraps a Talos client so that its reads can be late or fail. Mutating calls get their faults from `faults.ts`. */
export function withTalosViews(viewer: Viewer, client: TalosMachine): TalosMachine {
  function fail(call: string, kind: TalosErrorKind): TalosError {
    const outcome = kind === 'timeout' || kind === 'interrupted' ? 'unknown' : 'not-done';
    return withoutStack(() => new TalosError({ kind, machine: client.name, call, outcome, detail: 'injected' }));
  }

  async function read<T>(call: string, options: CallOptions | undefined, ask: () => Promise<T>): Promise<T> {
    const fits = (each: ViewFault): each is TalosView =>
      each.what === 'talos-view' && (each.is !== 'hostile' || call.startsWith('configuration'));
    const fault = viewer.process.isDead ? undefined : viewer.views.meet(client.address, call, fits);
    if (fault === undefined) return ask();
    const deadlineMs = options?.deadlineMs ?? READ_MS;
    switch (fault.is) {
      case 'slow':
        return slowly(viewer, ask(), deadlineMs);
      case 'hung':
        await delay(viewer, deadlineMs);
        throw fail(call, 'timeout');
      case 'throws':
        throw new TypeError(`${call}: cannot read properties of undefined`);
      case 'hostile':
        return { ...(await ask()), config: Secret.of('machine-config', ALIAS_BOMB) };
      default:
        throw fail(call, fault.is);
    }
  }

  const { etcd } = client;
  return {
    ...client,
    version: (call) => read('version', call, () => client.version(call)),
    bootId: (call) => read('bootId', call, () => client.bootId(call)),
    configuration: (which, call) => read(`configuration ${which}`, call, () => client.configuration(which, call)),
    // Include `persistent` in the name, so that a fault for reads of the persistent config also affects this file read.
    readFile: (path, call) => read('readFile persistent', call, () => client.readFile(path, call)),
    services: (call) => read('services', call, () => client.services(call)),
    containers: (call) => read('containers', call, () => client.containers(call)),
    kubeconfig: (call) => read('kubeconfig', call, () => client.kubeconfig(call)),
    get: (kind, call) => read(`get ${kind.type}`, call, () => client.get(kind, call)),
    list: (kind, call) => read(`list ${kind.type}`, call, () => client.list(kind, call)),
    etcd: {
      ...etcd,
      members: (call) => read('etcd members', call, () => etcd.members(call)),
      status: (call) => read('etcd status', call, () => etcd.status(call)),
      alarms: (call) => read('etcd alarms', call, () => etcd.alarms(call)),
    },
  };
}
