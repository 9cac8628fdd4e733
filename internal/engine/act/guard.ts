import { isRepair, type Reason } from '../../../api/v1alpha1/index.ts';
import type { Secret } from '../../../pkg/pki/index.ts';
import { changesIn, mergeChanges } from '../../rotation/history/changes.ts';
import { isRevival, type Switch, switchesOf, valueInUse } from '../../rotation/history/revival.ts';
import { describeLeaks, type HeldSecret, revivedBy } from '../../rotation/leaks.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { readChanges } from '../../store/changes.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import { publishedIn } from '../history/published.ts';
import { readableSecretsIn, secretsInReplacements, secretsOnNode } from '../leaks/held.ts';
import type { Actor } from './actor.ts';
import { EffectRefusedError } from './effect-error.ts';

type Sender = Pick<Actor, 'ports' | 'session' | 'observed'>;

/** Thrown when an action would put a leaked or a replaced secret into use. Retrying does not help. */
export class OldSecretError extends EffectRefusedError {
  readonly reason: Reason;

  constructor(reason: 'SecretLeaked' | 'BundleMismatch', message: string) {
    super(message);
    this.reason = reason;
  }
}

/** The check that every config passes before it is sent. Errors: {@link OldSecretError}. */
export function refuseOldSecrets(sender: Sender, before: string, after: string, where: string): Promise<void> {
  return refuse(
    sender,
    readableSecretsIn(before, where),
    readableSecretsIn(after, where),
    `nothing was sent: ${where}`,
  );
}

/** Refuses a leaked or replaced bootstrap token. A token is valid while it has a Secret, whatever the configs hold. */
export function refuseOldToken(sender: Sender, bootstrapToken: Secret<'token'>): Promise<void> {
  const after = secretsInReplacements({ join: { bootstrapToken } });
  return refuse(sender, [], after, "the bundle's bootstrap token was not restored: that");
}

async function refuse(
  sender: Sender,
  before: readonly HeldSecret[],
  after: readonly HeldSecret[],
  subject: string,
): Promise<void> {
  // Let a repair add a leaked key for decryption: it must re-encrypt the objects of a restored etcd snapshot.
  const mayRead = isRepair(sender.observed.observation.operation.spec);
  const leaked = revivedBy(await readLeaks(sender.ports.store), { before, after }, mayRead);
  if (leaked.length > 0)
    throw new OldSecretError(
      'SecretLeaked',
      `${subject} would make a leaked secret valid again: ${describeLeaks(leaked)}`,
    );
  const revived = await revivals(sender, await withoutSharedKey(sender, switchesOf(before, after)));
  if (revived.length === 0) return;
  const names = revived.map(({ target }) => target).join(', ');
  throw new OldSecretError(
    'BundleMismatch',
    `${subject} would bring back a secret that a rotation has replaced: ${names}`,
  );
}

/**
 * Returns the changes that would put a replaced secret back into use. The cluster's copy of the history is consulted
 * only if the store's history has no answer, and never for a rotation after a leak.
 */
async function revivals({ ports, session, observed }: Sender, switches: readonly Switch[]): Promise<Switch[]> {
  if (switches.length === 0) return [];
  const { operation, machines } = observed.observation;
  const [own, running] = [await readChanges(ports.store), changesIn(operation)];
  const asksCopy = !isLeakResponse(operation) && switches.some((each) => isRevival(own, running, each) === undefined);
  const all = mergeChanges(own, asksCopy ? await publishedIn(session, machines) : []);
  return switches.filter((each) => isRevival(own, running, each) ?? isRevival(all, running, each));
}

/**
 * Exempts an encryption key from the check for replaced secrets if a control plane still encrypts with it. A key
 * rotation starts from a key that every control plane can read, and one control plane may never have stopped using it.
 */
async function withoutSharedKey(
  { session, observed }: Sender,
  switches: readonly Switch[],
): Promise<readonly Switch[]> {
  const { operation, machines } = observed.observation;
  const key = switches.find(({ target }) => target === 'etcd-encryption');
  if (key === undefined || isRepair(operation.spec)) return switches;
  const planes = machines.filter(({ role, talos }) => role === 'controlplane' && talos.known);
  const held = await Promise.all(planes.map((plane) => secretsOnNode(session, plane).catch(() => [])));
  return held.some((each) => valueInUse(each, key.target) === key.to)
    ? switches.filter((each) => each !== key)
    : switches;
}
