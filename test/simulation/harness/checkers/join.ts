import { JOIN_TARGETS, type JoinTarget, rotationTargetsOf } from '../../../../api/v1alpha1/index.ts';
import { hasBootstrapSecret } from '../../../../internal/simulator/bootstrap-tokens.ts';
import type { SimMachine } from '../../../../internal/simulator/index.ts';
import { joinOf, shares } from '../../../../internal/simulator/join.ts';
import { BACKUP_KEYS_DOCUMENT } from '../../../../internal/store/backup-keys.ts';
import { JOIN_RECORD_DOCUMENT } from '../../../../internal/store/index.ts';
import { joinSecretsOf, type SecretsBundle } from '../../../../pkg/bundle/index.ts';
import type { JoinSecrets } from '../../../../pkg/pki/index.ts';
import type { Checker, Moment } from '../run.ts';
import { isCompleted, wasDamaged } from './keys-replaced.ts';
import { issuerOf, pairOf, registered } from './material.ts';
import { isAnyPlaneRemoved, isAnyPlaneSetBack } from './others.ts';
import { revertsOf } from './reverts.ts';

/** The properties of the two join tokens and the cluster identity. */
export const JOIN_CHECKERS: readonly (() => Checker)[] = [
  secretsKept,
  trustdFound,
  tokensRefusedFirst,
  oldValuesStayOut,
  secretsReplaced,
];

function targetsOf({ scenario }: Moment): JoinTarget[] {
  return JOIN_TARGETS.filter((target) => rotationTargetsOf(scenario.spec?.rotation).includes(target));
}

function valueIn({ talosToken, bootstrapToken, clusterIdentity }: JoinSecrets, target: JoinTarget): string {
  const secrets = {
    'talos-token': talosToken,
    'bootstrap-token': bootstrapToken,
    'cluster-identity': clusterIdentity?.secret,
  };
  return secrets[target]?.expose() ?? '';
}

function inBundle(bundle: SecretsBundle, target: JoinTarget): string {
  return valueIn(joinSecretsOf(bundle), target);
}

function hasOld({ world }: Moment, machine: SimMachine, target: JoinTarget): boolean {
  return valueIn(machine.join.secrets, target) === inBundle(world.bundle, target);
}

/** S4: the store holds every new secret that a node has, and the key of earlier backups. */
function secretsKept(): Checker {
  return {
    property: 'S4 join secrets are durable',
    check(moment) {
      const { world, store } = moment;
      const { bundle } = store.document;
      const record = store.texts.get(JOIN_RECORD_DOCUMENT) ?? '';
      for (const target of store.isDamaged ? [] : targetsOf(moment)) {
        const known = [inBundle(world.bundle, target), inBundle(bundle, target)];
        for (const { name, config } of world.machines()) {
          const value = valueIn(joinOf(config).secrets, target);
          if (!known.includes(value) && !record.includes(value)) return `${name} has the only copy of its ${target}`;
        }
      }
      const hasNewIdentity = !bundle.clusterSecret.equals(world.bundle.clusterSecret);
      return hasNewIdentity && !store.texts.has(BACKUP_KEYS_DOCUMENT) ? 'the old backup key is lost' : undefined;
    },
  };
}

/** S2: some control plane accepts each worker's token. With only one, it must change before or after the workers. */
function trustdFound(): Checker {
  return {
    property: 'S2 a trustd accepts every worker',
    check(moment) {
      const { world } = moment;
      const planes = world.planes();
      if (planes.length === 1 || world.machines().some(revertsOf(moment).wasReverted)) return undefined;
      // Someone else may take away the only one that has the worker's token so far.
      if (isAnyPlaneRemoved(moment)) return undefined;
      // One that joins during the rotation brings whatever token it was given.
      const worker = world
        .machines()
        .find((each) => !each.name.startsWith('joined') && !planes.some((plane) => shares('talos-token', each, plane)));
      return worker && `no control plane accepts the token of ${worker.name}`;
    },
  };
}

/** S5: an old token cannot obtain a certificate from a new CA. */
function tokensRefusedFirst(): Checker {
  return {
    property: 'S5 old tokens are refused before a new CA issues',
    check(moment) {
      const { world } = moment;
      const planes = world.planes();
      const issuing = (['talos', 'kubernetes'] as const).find((ca) =>
        planes.some((plane) => issuerOf(plane, ca) === pairOf(moment, ca).new),
      );
      if (issuing === undefined || isAnyPlaneSetBack(moment)) return undefined;
      const targets = targetsOf(moment);
      if (targets.includes('bootstrap-token') && hasBootstrapSecret(world, inBundle(world.bundle, 'bootstrap-token')))
        return `the new ${issuing} CA issues while the old bootstrap token is valid`;
      const { wasReverted } = revertsOf(moment);
      const open = planes.find((plane) => hasOld(moment, plane, 'talos-token') && !wasReverted(plane));
      return targets.includes('talos-token') && open !== undefined
        ? `the new ${issuing} CA issues while ${open.name} accepts the old Talos token`
        : undefined;
    },
  };
}

/** S21: Ichor never gives a node an old value back, even in an abort. */
function oldValuesStayOut(): Checker {
  // By machine, not by name: someone may put another one with an old config in its place.
  const replacedOn = new WeakMap<object, Set<string>>();
  return {
    property: 'S21 old join secrets do not return',
    check(moment) {
      const { wasReverted } = revertsOf(moment);
      for (const machine of moment.world.machines().filter((each) => !wasReverted(each))) {
        const replaced = replacedOn.get(machine) ?? new Set<string>();
        replacedOn.set(machine, replaced);
        for (const target of targetsOf(moment)) {
          const entry = `${machine.name} has the old ${target} again`;
          if (!hasOld(moment, machine, target)) replaced.add(entry);
          else if (replaced.has(entry)) return entry;
        }
      }
      return undefined;
    },
  };
}

/** S19: at the end, the nodes and the bundle agree and a worker can join. If the rotation completed, the old values fail. */
function secretsReplaced(): Checker {
  return {
    property: 'S19 join secrets agree at the end',
    end(moment) {
      const { world, store, operation } = moment;
      const isAborted = !isCompleted(moment);
      if (isAborted && (operation !== undefined || wasDamaged(moment))) return undefined;
      if (store.texts.has(JOIN_RECORD_DOCUMENT) && !wasDamaged(moment)) return 'the record is left';
      const { bundle } = store.document;
      const kept = targetsOf(moment).find((target) => inBundle(bundle, target) === inBundle(world.bundle, target));
      if (!isAborted && kept !== undefined) return `the bundle has the old ${kept}`;
      return disagreement(moment) ?? bootstrapSecrets(moment);
    },
  };
}

function disagreement(moment: Moment): string | undefined {
  const nodes = registered(moment.world).filter((each) => !revertsOf(moment).isUnseen(each));
  for (const target of JOIN_TARGETS) {
    const other = nodes.find(
      ({ join }) => valueIn(join.secrets, target) !== inBundle(moment.store.document.bundle, target),
    );
    if (other !== undefined) return `the ${target} of ${other.name} is not that of the bundle`;
  }
  return undefined;
}

function bootstrapSecrets({ world, store }: Moment): string | undefined {
  const [old, now] = [inBundle(world.bundle, 'bootstrap-token'), inBundle(store.document.bundle, 'bootstrap-token')];
  if (!hasBootstrapSecret(world, now)) return "the bundle's bootstrap token has no Secret";
  return now !== old && hasBootstrapSecret(world, old) ? 'the old bootstrap token still has its Secret' : undefined;
}
