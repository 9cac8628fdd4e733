import type { KeyStep } from '../../../api/v1alpha1/index.ts';
import { acceptsToken, type KubeClient, latestPodCreation, requestToken } from '../../../pkg/kube/index.ts';
import { claimsOf, isTokenOf, type ServiceAccountKey, signToken } from '../../../pkg/pki/index.ts';
import { tokensCheck } from '../../rotation/keys/purged.ts';
import { signerStage } from '../../rotation/keys/signer.ts';
import type { EffectResult } from '../track.ts';
import { type KeyActor, passed, storedRecord } from './actor.ts';
import { onOwnServer } from './own-server.ts';

type Age = 'old' | 'new';

interface Expected {
  readonly keys: Readonly<Record<Age, ServiceAccountKey>>;
  readonly signer: Age;
  readonly accepts: Readonly<Record<Age, boolean>>;
}

/** Verifies on every API server which key signs a fresh token, and the tokens of which keys it accepts. */
export async function verifyTokens(actor: KeyActor, step: KeyStep): Promise<EffectResult> {
  const { session, context, observed } = actor;
  const next = (await storedRecord(actor)).keys['service-account'];
  if (next === undefined) throw new Error('this rotation does not change the service-account key');
  const stage = signerStage(context, step);
  const expected: Expected = {
    keys: { old: observed.state.bundle.serviceAccount, new: next },
    signer: step === 'Add' ? 'old' : 'new',
    accepts: { old: stage !== 'Dropping', new: stage !== 'Before' },
  };
  const times: number[] = [];
  for (const node of context.nodes)
    times.push(await onOwnServer(session, node, (client) => check(client, node.name, expected)));
  const names = context.nodes.map(({ name }) => name).join(', ');
  const answer = (age: Age): string => `${expected.accepts[age] ? 'accept' : 'reject'} tokens of the ${age} key`;
  const message = `the API servers on ${names} sign with the ${expected.signer} key, ${answer('new')} and ${answer('old')}`;
  const patch = step === 'Promote' ? { signingSince: await switchTime(actor, times) } : {};
  return passed(actor, tokensCheck(step), message, patch);
}

/**
 * The time after which new pods have a token of the new key. It is never before the newest pod's creation: if a clock
 * was set back, existing pods can be dated later than any API server's current time.
 */
async function switchTime({ session, context }: KeyActor, serverTimes: readonly number[]): Promise<string> {
  const latestPod = await session.anyKube(context.nodes, latestPodCreation);
  return new Date(Math.max(...serverTimes, latestPod)).toISOString();
}

/**
 * Checks which key one API server signs with, and whether it accepts tokens of the old and the new key. The two test
 * tokens repeat a fresh token's claims, so only the key can be the reason for a rejection. Returns the API server's
 * time, which is the clock that pods are created by.
 */
async function check(client: KubeClient, node: string, { keys, signer, accepts }: Expected): Promise<number> {
  const fresh = await requestToken(client, 'default', 'default');
  if (!isTokenOf(fresh, keys[signer]))
    throw new Error(`the API server on ${node} does not sign with the ${signer} key`);
  const claims = claimsOf(fresh);
  const trials = [
    { what: 'its own fresh token', token: fresh, isValid: true },
    { what: 'a token of the new key', token: signToken(claims, keys.new), isValid: accepts.new },
    { what: 'a token of the old key', token: signToken(claims, keys.old), isValid: accepts.old },
  ];
  for (const { what, token, isValid } of trials) {
    if ((await acceptsToken(client, token)) !== isValid)
      throw new Error(`the API server on ${node} ${isValid ? 'rejects' : 'still accepts'} ${what}`);
  }
  return Number(claims.iat) * 1_000;
}
