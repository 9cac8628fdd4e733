import { HANDOFF_ANNOTATION, handoffToken, TARGETS } from '../../../../api/v1alpha1/index.ts';
import {
  type OperationResource,
  POLICY_LABEL,
  ROTATION_POLICY,
  TALOS_OPERATION,
} from '../../../../api/v1alpha1/resources/index.ts';
import { isRunning } from '../../../../internal/controller/operation/order.ts';
import { objectsOf } from '../../../../internal/store/kubernetes/index.ts';
import type { Command } from '../checks/facts.ts';
import type { Printed, Watching } from '../stores.ts';
import { Violation, type Witness } from '../witness.ts';
import { CLUSTER, type ManagementCluster } from './management.ts';

const isQueued = ({ status }: OperationResource): boolean => status?.reason === 'ForeignOperation';
const hasStarted = ({ status }: OperationResource): boolean => (status?.stage ?? 'Pending') !== 'Pending';
const isRefused = (operation: OperationResource): boolean =>
  !hasStarted(operation) && !isQueued(operation) && operation.status?.phase !== 'InProgress';
const isOpen = ({ status }: OperationResource): boolean => status?.phase !== 'Completed';

function describe({ metadata, status }: OperationResource): string {
  const leftOut = status?.caRotation.leftOutNodes?.map((node) => `\n${node} was left out`).join('') ?? '';
  return `${metadata.name}: ${status?.phase} in ${status?.stage}, ${status?.reason}: ${status?.message}${leftOut}`;
}

/**
 * Simulates a user who manages operations with kubectl create, patch, annotate and delete. Each action returns the exit
 * code that the equivalent CLI command would.
 */
export function createKubectl({ time, world }: Witness, { api, client, restart }: ManagementCluster) {
  const operations = objectsOf<OperationResource>(client, TALOS_OPERATION, CLUSTER.namespace);
  const policies = objectsOf(client, ROTATION_POLICY, CLUSTER.namespace);
  const open = (): OperationResource[] => api.all<OperationResource>('talosoperations').filter(isOpen);
  const active = (): OperationResource | undefined =>
    open().find(hasStarted) ?? open().find((each) => !isRefused(each));
  const clock = time.forUser();
  const random = world.random('controller');

  /** Runs a write to an operation. Half of the time, it stops the controller first and starts a new one afterwards. */
  const change = (write: () => Promise<unknown>): Promise<unknown> => (random.chance(0.5) ? restart(write) : write());

  function checkOrder(): void {
    const waiting = open().find((each) => each.spec.rotation?.compromised && isQueued(each))?.metadata;
    const scheduled = open().find((each) => each.metadata.labels?.[POLICY_LABEL] && hasStarted(each))?.metadata;
    if (waiting && scheduled && scheduled.creationTimestamp > waiting.creationTimestamp)
      throw new Violation('leak-goes-first', `${scheduled.name} started ahead of ${waiting.name}`);
  }

  /**
   * Does what an operation's status asks for: acknowledges its hand-off, or deletes the operation that it waits for.
   */
  async function help({ metadata, status }: OperationResource): Promise<void> {
    const ahead = /waiting for operation (\S+) to finish.*delete it/.exec(status?.message ?? '')?.[1];
    if (open().some((each) => each.metadata.name === ahead && !each.metadata.deletionTimestamp))
      await operations.delete(ahead as string);
    if (status?.stage !== 'AwaitingCredentials') return;
    const annotations = { [HANDOFF_ANNOTATION]: handoffToken(status.caRotation as never) };
    await operations.patch(metadata.name, { metadata: { annotations } });
  }

  function exitCodeOf(operation: OperationResource, { stop, interrupted }: Watching): number | undefined {
    const { status, metadata } = operation;
    if (status?.phase === 'Completed') return 0;
    if (stop === 'hand-off' && status?.stage === 'AwaitingCredentials') return 5;
    if (interrupted.aborted) return 130;
    const hadItsTurn = open().every(isRefused) && world.clock.now() - Date.parse(metadata.creationTimestamp) > 20_000;
    return hadItsTurn && metadata.deletionTimestamp === undefined ? 4 : undefined;
  }

  async function watch(name: string, watching: Watching): Promise<Printed> {
    for (;;) {
      await clock.sleep(2_000);
      checkOrder();
      const operation = open().find(({ metadata }) => metadata.name === name) ?? (await operations.get(name));
      if (operation === undefined) return { code: 10, stdout: `${name} is gone` };
      const code = exitCodeOf(operation, watching);
      if (code !== undefined) return { code, stdout: describe(operation) };
      await help(operation);
    }
  }

  async function rotate(command: Command, source: string | undefined, watching: Watching): Promise<Printed> {
    // Put the time in the operation's name to keep it unique: the Talos cluster remembers the names of operations from
    // earlier management clusters.
    const name = `rotate-${Math.round(world.clock.monotonic() / 1_000)}`;
    const rotation = {
      ...(command.targets.length < TARGETS.length && { targets: command.targets }),
      ...(command.isCompromised && { compromised: true }),
      ...(source !== undefined && { to: { secretRef: { name: source } } }),
    };
    const exclusions = command.excluded.length > 0 && { excludeNodes: command.excluded };
    const spec = { clusterRef: { name: CLUSTER.name }, type: 'rotation', rotation, ...exclusions };
    const { metadata } = await operations.create(name, { spec });
    const { code, stdout } = await watch(name, watching);
    return { code, stdout: code === 4 ? `error: ${stdout}` : `operation ${name} (uid ${metadata.uid})\n${stdout}` };
  }

  async function abort(name: string, watching: Watching): Promise<Printed> {
    await change(() => operations.delete(name));
    const { code, stdout } = await watch(name, watching);
    return { code: code === 10 ? 0 : code, stdout };
  }

  const none: Printed = { code: 9, stdout: 'no operation is in progress' };

  return {
    isBusy: (): boolean => !open().every(isRefused) || api.all('rotationpolicies').length > 0,
    /** Whether an operation still has its finalizer, which stays until the controller has removed its records. */
    isCleaningUp: (): boolean =>
      api.all<OperationResource>('talosoperations').some((each) => isRunning(each) && !isRefused(each)),
    rotate,
    resume: async (watching: Watching) => (active() ? watch(active()?.metadata.name ?? '', watching) : none),
    abort: async (name: string | undefined, watching: Watching) =>
      name || active() ? abort(name ?? active()?.metadata.name ?? '', watching) : none,
    async exclude(excludeNodes: readonly string[]): Promise<Printed> {
      const operation = active();
      if (operation === undefined) return none;
      await change(() => operations.patch(operation.metadata.name, { spec: { excludeNodes } }));
      return { code: 0, stdout: operation.spec.rotation?.compromised ? 'excluded until you approve it' : 'excluded' };
    },
    async schedule(): Promise<void> {
      const often = { interval: '1m' };
      const spec = { clusters: { names: [CLUSTER.name] }, bootstrapToken: often, clusterIdentity: often };
      if ((await policies.get('often')) === undefined) await policies.create('often', { spec });
    },
    endSchedule: () => policies.delete('often'),
  };
}
