import { restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import { claimsOf, isTokenOf, Secret, type ServiceAccountKey } from '../../../pkg/pki/index.ts';
import { isTalosError, type TalosMachine } from '../../../pkg/talos/index.ts';
import type { OldTokens, TokenFile, TokenNode } from '../../rotation/keys/observation.ts';
import type { Reading } from '../../rotation/observation.ts';
import { isRestartedBy } from '../../rotation/workloads/model.ts';
import { restartsInPlace } from '../../rotation/workloads/verdict.ts';
import type { readKeyRecord } from '../../store/key-record.ts';
import type { Memory, ObserveInput } from '../observe/observe.ts';
import { readingOf } from '../unknown.ts';
import { surveyOf } from '../workloads/survey.ts';

const FILES_AT_ONCE = 8;
const MAX_TOKEN_BYTES = 65_536;

/** The files that hold a token of the new key, and when it was issued. They stay so while every API server signs with it. */
const caches = new WeakMap<Memory, { readonly convergedAt: string; readonly renewed: Map<string, number> }>();

type Listed = Reading<OldTokens> | undefined;
type KeyRecord = Reading<Awaited<ReturnType<typeof readKeyRecord>>>;

/**
 * Lists the old tokens, and under the policy `Needed` adds which were renewed. A workload's habit and its restart in
 * place depend on when its token was renewed, so a list that was made without knowing that, as after a resume, is made again.
 */
export async function withRenewal(
  input: ObserveInput,
  list: () => Promise<Listed>,
  record: KeyRecord,
): Promise<Listed> {
  const { renewedAt } = surveyOf(input.session).callers;
  const countRenewed = (): number => [...renewedAt.values()].filter(Number.isFinite).length;
  const before = countRenewed();
  const tokens = await readRenewals(input, await list(), record);
  const isOpen =
    tokens?.known &&
    tokens.value.holders.some(
      (each) => each.tokenHabit === 'may-reread' || restartsInPlace(input.operation.spec, each),
    );
  return isOpen && countRenewed() > before ? readRenewals(input, await list(), record) : tokens;
}

/** Reads from the nodes which key signed the tokens of the pods that may keep running. */
async function readRenewals(
  { memory, session, operation }: ObserveInput,
  listed: Listed,
  record: KeyRecord,
): Promise<Listed> {
  const { convergedAt } = operation.status.keyRotation ?? {};
  const key = record.known ? record.value?.keys['service-account'] : undefined;
  if (restartPolicyOf(operation.spec) !== 'Needed' || !convergedAt || !key || !listed?.known) return listed;
  const tokens = listed.value;
  const cache = caches.get(memory);
  const renewed = cache?.convergedAt === convergedAt ? cache.renewed : new Map<string, number>();
  caches.set(memory, { convergedAt, renewed });

  const running = tokens.holders.filter(
    (each) =>
      !isRestartedBy('Needed', each) ||
      (each.heldBy ?? each.tokenHabit) !== undefined ||
      restartsInPlace(operation.spec, each),
  );
  // Reading stops at a node's first old token, so the pods that may use theirs come first.
  const ordered = running.toSorted((a, b) => Number(a.usesApi === false) - Number(b.usesApi === false));
  const byNode = Map.groupBy(
    ordered.flatMap(({ files = [] }) => files),
    ({ node }) => node,
  );
  const nodes = await Promise.all(
    [...byNode].map(async ([name, files]): Promise<TokenNode> => {
      const left = files.filter(({ path }) => !renewed.has(path));
      if (left.length === 0) return { name, state: 'renewed' };
      const machine = memory.machines.find((each) => each.name === name);
      const read =
        machine && (await readingOf(() => session.talos(machine, (client) => readNode(client, left, key, renewed))));
      return { name, state: read?.known ? read.value : 'unknown' };
    }),
  );
  const { renewedAt } = surveyOf(session).callers;
  for (const { podUid, path } of [...byNode.values()].flat()) renewedAt.set(podUid, renewed.get(path) ?? Infinity);
  const holders = tokens.holders.map((each) =>
    running.includes(each) && each.files?.every(({ path }) => renewed.has(path)) ? { ...each, isRenewed: true } : each,
  );
  return { known: true, value: { ...tokens, holders, nodes: nodes.sort((a, b) => a.name.localeCompare(b.name)) } };
}

async function readNode(
  client: TalosMachine,
  files: readonly TokenFile[],
  key: ServiceAccountKey,
  renewed: Map<string, number>,
): Promise<TokenNode['state']> {
  for (let start = 0; start < files.length; start += FILES_AT_ONCE) {
    const batch = files.slice(start, start + FILES_AT_ONCE);
    await Promise.all(
      batch.map(async (file) => {
        const issuedAt = await readRenewal(client, file, key);
        if (issuedAt !== undefined) renewed.set(file.path, issuedAt);
      }),
    );
    if (batch.every(({ path }) => renewed.has(path))) continue;
    return (await client.services()).some(({ id, healthy }) => id === 'kubelet' && healthy) ? 'old' : 'no-kubelet';
  }
  return 'renewed';
}

/** When the new key signed the token in a file. `undefined` if it did not. */
async function readRenewal(
  client: TalosMachine,
  { path, isPending }: TokenFile,
  key: ServiceAccountKey,
): Promise<number | undefined> {
  try {
    const token = Secret.of('bearer-token', (await client.readFile(path, { maxBytes: MAX_TOKEN_BYTES })).toString());
    return isTokenOf(token, key) ? Number(claimsOf(token).iat) * 1_000 : undefined;
  } catch (error) {
    if (!isTalosError(error, 'not-found')) throw error;
    // A pod that has no token yet can only get a new one.
    return isPending ? 0 : undefined;
  }
}
