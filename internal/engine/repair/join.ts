import { joinSecretsOf } from '../../../pkg/bundle/index.ts';
import { createBootstrapSecret, deleteBootstrapSecret } from '../../../pkg/kube/index.ts';
import { readJoinSecrets } from '../../../pkg/machineconfig/index.ts';
import { bootstrapTokenId, JOIN_TARGETS, joinFingerprints, Secret } from '../../../pkg/pki/index.ts';
import { readLoadedJoinSecrets, type TalosMachine } from '../../../pkg/talos/index.ts';
import { isKnown } from '../../rotation/context.ts';
import type { StaleJoin } from '../../rotation/repair/join.ts';
import type { Observed } from '../observe/observe.ts';
import type { Session } from '../session.ts';
import { readingOf } from '../unknown.ts';

/** Compares each node's join secrets with the bundle. A node that cannot be read has no entry. */
export async function observeJoin(session: Session, { observation, state }: Observed): Promise<Map<string, StaleJoin>> {
  const expected = joinFingerprints(joinSecretsOf(state.bundle));
  async function read(client: TalosMachine): Promise<StaleJoin> {
    const [{ config }, loaded] = await Promise.all([client.configuration('active'), readLoadedJoinSecrets(client)]);
    const secrets = readJoinSecrets(config.expose(), `the config of ${client.name}`);
    const found = [joinFingerprints(secrets), loaded];
    const id = secrets.bootstrapToken && bootstrapTokenId(secrets.bootstrapToken);
    return {
      targets: JOIN_TARGETS.filter((target) =>
        found.some((each) => (each[target] ?? expected[target]) !== expected[target]),
      ),
      bootstrapTokenId: id === bootstrapTokenId(state.bundle.bootstrapToken) ? undefined : id,
    };
  }
  const entries = await Promise.all(
    observation.machines.filter(isKnown).map(async (machine) => {
      const reading = await readingOf(() => session.talos(machine, read));
      return reading.known ? [[machine.name, reading.value] as const] : [];
    }),
  );
  return new Map(entries.flat());
}

/** Makes sure that the bundle's bootstrap token has its Secret, then deletes those of the other IDs. Idempotent. */
export function revokeBootstrapTokens(
  session: Session,
  { machines, state }: Observed,
  ids: readonly string[],
): Promise<void> {
  const current = state.bundle.bootstrapToken;
  const planes = machines.filter(({ role }) => role === 'controlplane');
  return session.anyKube(planes, async (client) => {
    await createBootstrapSecret(client, current);
    for (const id of ids.filter((each) => each !== bootstrapTokenId(current))) {
      await deleteBootstrapSecret(client, Secret.of('token', `${id}.`));
    }
  });
}
