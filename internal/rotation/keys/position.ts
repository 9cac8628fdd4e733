import { layoutDigest } from '../../../pkg/machineconfig/index.ts';
import { isServing } from '../restart.ts';
import type { KeyContext, KeyNode } from './context.ts';
import type { ConfigKeys, KeyRecord } from './observation.ts';
import { layoutAt, POSITIONS, type Position } from './route.ts';
import { type SignerStage, signerStage } from './signer.ts';

/** The key configs that this rotation passes through, in order: `Before`, then one for each step. */
export function positionsOf(record: Pick<KeyRecord, 'encryption'> | undefined): readonly Position[] {
  return POSITIONS.slice(0, record?.encryption?.route.length ?? POSITIONS.indexOf('Remove') + 1);
}

/**
 * Whether a node has the key config of this rotation step. Steps can share a config, as when only a KMS key changes.
 */
export function isAt(context: KeyContext, { keys }: KeyNode, position: Position): boolean {
  const { record } = context;
  if (record === undefined) return false;
  const stage = signerStage(context, position);
  const isStray = stage === 'Before' && signsWithStray(context, keys.value);
  return hasLayout(record, keys.value, position) && (isStray || hasSigner(record, keys.value, stage));
}

/** Whether a config signs tokens with a key from an earlier rotation whose record was lost. */
export function signsWithStray({ observation }: KeyContext, { serviceAccount }: ConfigKeys): boolean {
  return observation.store.strays?.includes(serviceAccount?.issuer ?? '') === true;
}

function hasLayout({ encryption }: KeyRecord, keys: ConfigKeys, position: Position): boolean {
  if (encryption === undefined || (position === 'Before' && encryption.origins.includes(keys.layoutDigest)))
    return true;
  return layoutDigest(layoutAt(encryption.route, position)) === keys.layoutDigest;
}

function hasSigner({ serviceAccount: change }: KeyRecord, { serviceAccount }: ConfigKeys, stage: SignerStage): boolean {
  if (change === undefined) return true;
  const [signer, other] =
    stage === 'Before' || stage === 'Accepting' ? [change.old, change.new] : [change.new, change.old];
  const overlaps = stage === 'Accepting' || stage === 'Issuing';
  return serviceAccount?.issuer === signer && serviceAccount.accepted.some((key) => key === other) === overlaps;
}

/** Whether a node has removed leaked keys. It never gets them back, so the rotation cannot return to an earlier step. */
export function hasRemovedLeakedKeys(context: KeyContext): boolean {
  const removal = POSITIONS.indexOf('Remove');
  const hasRemoved = (node: KeyNode): boolean => (indexesOf(context, node)[0] ?? 0) >= removal;
  return context.observation.operation.spec.rotation?.compromised === true && context.nodes.some(hasRemoved);
}

/**
 * The rotation steps that a node's key config matches, as indexes in `POSITIONS`. Empty if someone else changed the
 * node's keys.
 */
export function indexesOf(context: KeyContext, node: KeyNode): number[] {
  const found = positionsOf(context.record).flatMap((position, index) =>
    isAt(context, node, position) ? [index] : [],
  );
  const isSuperseded = context.record?.encryption?.superseded.includes(node.keys.value.layoutDigest);
  return found.length === 0 && isSuperseded ? [0] : found;
}

/**
 * The control planes that are several steps behind and whose API server is down. They can get the new keys only from
 * this rotation.
 */
export function leftBehind(context: KeyContext): KeyNode[] {
  const first = (node: KeyNode): number => indexesOf(context, node)[0] ?? 0;
  return context.nodes.filter(
    (node) => !isServing(node) && context.nodes.some((other) => first(other) > first(node) + 1),
  );
}
