import { CA_TARGETS, type CaTarget, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { caOf, joinSecretsOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { renderJoinSecrets, renderStage, restoreCas } from '../../../pkg/machineconfig/index.ts';
import { pickJoinSecrets } from '../../../pkg/pki/index.ts';
import { needsOf } from '../../rotation/ca/needs.ts';
import { CALL_DEADLINE_MS } from '../../rotation/quiescence.ts';
import type { RepairEffect, RepairInput, RepairRecord } from '../../rotation/repair/model.ts';
import { readRepairRecord, writeRepairRecord } from '../../store/index.ts';
import { act } from '../act/act.ts';
import type { Actor } from '../act/actor.ts';
import { changeConfig } from '../act/apply.ts';
import { newCa } from '../act/store.ts';
import { createIdentities, type Identities, type IssueLeaf } from '../identities.ts';
import { createMemory, type Observed, observe } from '../observe/observe.ts';
import { replacedBy } from '../observe/standing.ts';
import type { Ports } from '../ports.ts';
import { createSession, type Session } from '../session.ts';
import { observeJoin, revokeBootstrapTokens } from './join.ts';

/** What a repair works with. */
export interface RepairerOptions {
  readonly ports: Ports;
  /** An operation on all four CAs that is not stored. Its UID owns the cordons. */
  readonly operation: TalosOperation;
  /** Earlier bundles. Nodes that present one of their Talos CAs are trusted. */
  readonly retired: readonly SecretsBundle[];
  readonly skipReboots?: boolean;
  readonly issueLeaf?: IssueLeaf;
}

/** One observation, and the means to act on it. */
export interface RepairStep {
  readonly input: RepairInput;
  act(effect: RepairEffect): Promise<void>;
}

/** Observes and changes nodes outside a rotation, with the rotation's own calls. */
export interface Repairer extends Disposable {
  readonly session: Session;
  observe(): Promise<RepairStep>;
}

/** Opens no connection before the first observation. */
export function createRepairer(options: RepairerOptions): Repairer {
  const { ports, retired, skipReboots = false } = options;
  const session = createSession(ports);
  const memory = createMemory(ports.clock);
  const identities = withRetired(createIdentities(ports.clock, options.issueLeaf), retired);

  async function look(operation: TalosOperation): Promise<Observed> {
    const input = { ports, session, identities, memory, operation };
    const store = { material: undefined, bundleReplaced: false, problems: [], otherOperations: [] };
    const scope = { needs: { ...needsOf({ operation, store }), authentication: true, unlisted: false } };
    const observed = await observe(input, scope);
    if (observed.machines.length > 0) return observed;
    // A stale config on every control plane takes Kubernetes down. The endpoints stand in for the list of Nodes.
    const endpoints = await ports.store.endpoints();
    memory.machines = endpoints.map((address) => ({ name: address, address, role: 'controlplane', node: undefined }));
    return observe(input, scope);
  }

  return {
    session,
    async observe() {
      const record = await readRepairRecord(ports.store);
      const operation = withDrain(options.operation, record);
      const observed = await look(operation);
      const join = await observeJoin(session, observed);
      const current = fingerprintsOf(observed.state.bundle);
      const isOld = (fingerprint: string): boolean => !Object.values(current).includes(fingerprint);
      const archived = retired.flatMap((bundle) => Object.values(fingerprintsOf(bundle))).filter(isOld);
      const revoked: RepairInput['revoked'] = new Map([
        ...record.abandoned.filter(isOld).map((ca) => [ca, 'abandoned'] as const),
        ...[...archived, ...replacedBy(await ports.store.listOperations()).keys()].map(
          (ca) => [ca, 'retired'] as const,
        ),
      ]);
      const { time } = memory;
      // Counted from the time in the record, which is what a later run waits out.
      const deadline = observed.observation.now + CALL_DEADLINE_MS;
      const actor = {
        ports,
        session,
        identities,
        observed,
        owner: operation.metadata.uid,
        deadline,
        time,
        newCa,
        render: renderStage,
      };
      return {
        input: { observation: observed.observation, record, revoked, current, join, skipReboots },
        act: (effect) => perform(actor, effect, [...revoked.keys()]),
      };
    },
    [Symbol.dispose]: () => session.close(),
  };
}

async function perform(actor: Actor, effect: RepairEffect, revoked: readonly string[]): Promise<void> {
  if (effect.kind === 'revoke-bootstrap-tokens') {
    await revokeBootstrapTokens(actor.session, actor.observed, effect.ids);
    await writeRepairRecord(actor.ports.store, effect.recordAfter);
    return;
  }
  if (effect.kind !== 'restore-config') {
    await act(actor, effect);
    return;
  }
  const { machines, state } = actor.observed;
  const machine = machines.find(({ name }) => name === effect.machine);
  if (machine === undefined) throw new Error(`${effect.machine} was not observed`);
  const current = effect.targets.map((target) => ({ target, ca: caOf(state.bundle, target) }));
  const join = pickJoinSecrets(joinSecretsOf(state.bundle), effect.join);
  await changeConfig(actor, machine, (config, options) =>
    renderJoinSecrets(restoreCas(config, current, revoked, options), join, options.where),
  );
}

function withRetired(identities: Identities, retired: readonly SecretsBundle[]): Identities {
  return {
    ...identities,
    async talos(state) {
      const own = await identities.talos(state, false);
      // A retired CA may have expired.
      const older = await Promise.all(
        retired.map((bundle) => identities.talos({ ...state, bundle }, false).catch(() => [])),
      );
      const all = [...own, ...older.flat()];
      const trust = [...new Map(all.flatMap((each) => each.trust).map((ca) => [ca.fingerprint, ca])).values()];
      return all.map((identity) => ({ ...identity, trust }));
    },
  };
}

/** The observer lists the pods of the node that an operation's status says is being drained. */
function withDrain(operation: TalosOperation, { reboot }: RepairRecord): TalosOperation {
  if (reboot === undefined) return operation;
  const drain = { etcdDraining: reboot.node, drainStartedAt: new Date(reboot.since).toISOString() };
  return { ...operation, status: { ...operation.status, caRotation: { ...operation.status.caRotation, ...drain } } };
}

function fingerprintsOf(bundle: SecretsBundle): Record<CaTarget, string> {
  const entries = CA_TARGETS.map((target) => [target, caOf(bundle, target).certificate.fingerprint]);
  return Object.fromEntries(entries) as Record<CaTarget, string>;
}
