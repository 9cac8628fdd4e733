import { describe, expect, it } from 'vitest';
import { ago, anObservation } from '../../../test/builders/rotation.ts';
import { decide } from '../decide.ts';
import { machinesOf } from '../decision.ts';

const TOKENS = ['talos-token', 'bootstrap-token'];
const [OLD, NEW] = ['old', 'new'].map((side) => Object.fromEntries(TOKENS.map((name) => [name, `${side} ${name}`])));
const known = (value) => ({ known: true, value });
const ALL = ['cp1', 'cp2', 'cp3', 'w1'];
const probed = (outcome) => ({
  probes: [{ what: 'old token', outcome, message: outcome }],
  hasOldSecret: known(false),
});

/**
 * The next decision in a rotation of both tokens on three control planes and one worker. The nodes in `changed` already
 * have the new tokens.
 */
function decided({ changed = [], revokedAgo = 600, join = {}, status = {}, foreign = '', rollout = {}, ...options }) {
  const spec = { type: 'Rotation', rotation: { targets: [...(options.targets ?? []), ...TOKENS] } };
  const base = anObservation({
    targets: [],
    workers: 1,
    spec,
    status: { applied: [], stageStartedAt: ago(5), ...rollout },
    ...options,
  });
  const secrets = TOKENS.map((name) => ({ name, old: OLD[name], new: NEW[name] }));
  const joinRotation = { secrets, ...(revokedAgo !== null && { bootstrapTokenRevokedAt: ago(revokedAgo) }) };
  const decision = decide({
    ...base,
    operation: { ...base.operation, status: { ...base.operation.status, joinRotation, ...status } },
    machines: base.machines.map((node) => {
      const config = node.name === foreign ? { 'talos-token': 'other' } : changed.includes(node.name) ? NEW : OLD;
      return { ...node, join: node.talos.known ? known({ config, loaded: config, usesKubeSpan: false }) : node.talos };
    }),
    join: { record: known({ owner: base.operation.metadata.uid, old: OLD, new: NEW }), bundle: OLD, ...join },
  });
  const { kind, effect, reason, mark } = decision;
  const what = kind === 'act' ? [effect.kind, ...machinesOf(effect)] : [kind, reason];
  return [...what, ...(mark?.returnedTokens ?? [])].join(' ');
}

describe('a rotation of the join tokens', () => {
  it.each([
    ['revokes the old bootstrap token first', { revokedAgo: null }, 'delete-bootstrap-secret'],
    ['changes one control plane after the revocation', {}, 'apply-config cp1'],
    ['changes the workers next, while each token is accepted by some trustd', { changed: ['cp1'] }, 'apply-config w1'],
    ['changes the other control planes last', { changed: ['cp1', 'w1'] }, 'apply-config cp2'],
    ["blocks on someone else's token", { foreign: 'cp2' }, 'blocked ForeignConfiguration'],
    ['blocks if its rotation record is missing', { join: { record: known(undefined) } }, 'blocked RecordLost'],
    ['waits while an old token is cached', { changed: ALL, join: probed('accepted') }, 'wait ProvingRefusal'],
    ['continues once the old tokens are refused', { changed: ALL, join: probed('refused') }, 'enter-stage'],
  ])('takes the expected next step: it %s', (_name, options, expected) => {
    expect(decided(options)).toBe(expected);
  });
});

describe('a new bootstrap token without a Secret', () => {
  const join = { ...probed('unknown'), lacksNewSecret: true };

  it.each([
    ['causes a wait at first, so that Talos can create the Secret', 5, 'wait ProvingRefusal'],
    ['gets its Secret from Ichor after a minute', 61, 'create-bootstrap-secret'],
  ])('is left to Talos for a minute: it %s', (_name, seconds, expected) => {
    const observed = { changed: ALL, join, rollout: { stageStartedAt: ago(seconds) } };

    expect(decided(observed)).toBe(expected);
  });
});

describe('an old join token that becomes valid again', () => {
  const back = { changed: ALL, join: { hasOldSecret: known(true) } };
  const late = { ...back, stage: 'Finalizing' };
  const saved = { bundle: NEW, hasOldSecret: known(true) };

  it.each([
    ['is revoked in Accepting', { ...back, changed: ['cp1'] }, 'delete-bootstrap-secret'],
    ['is revoked and also reported after Accepting', late, 'delete-bootstrap-secret bootstrap-token'],
    [
      'is revoked while a node is off',
      { ...back, except: { w1: { unknown: 'unreachable' } } },
      'delete-bootstrap-secret',
    ],
    ['is revoked in an abort', { ...back, deleted: true }, 'delete-bootstrap-secret'],
    ['is not revoked while the operation is paused', { ...back, paused: true }, 'wait PausedByUser'],
    [
      'does not delay the rollout if it was revoked a second ago',
      { ...back, changed: [], revokedAgo: 1, status: { reason: 'RevokingToken' } },
      'apply-config cp1',
    ],
    [
      "is reported if it is a control plane's Talos token",
      { ...late, changed: ['cp1', 'cp3', 'w1'], join: { ...saved, hasOldSecret: known(false) } },
      'apply-config cp2 talos-token',
    ],
  ])('is handled according to the state of the rotation: it %s', (_name, options, expected) => {
    expect(decided(options)).toBe(expected);
  });
});

describe('aborting a rotation of the join tokens and a CA', () => {
  it.each([
    ['before any change ends at once', { revokedAgo: null }, 'abandon'],
    ['after the revocation continues the rollout', {}, 'apply-config cp1'],
    [
      'waits for a node that is off',
      { changed: ['cp1'], except: { w1: { unknown: 'unreachable' } } },
      'wait MachineUnknown',
    ],
    ['stores the new tokens', { changed: ALL, join: probed('refused') }, 'replace-bundle'],
    ['ends once the new tokens are stored', { changed: ALL, join: { ...probed('refused'), bundle: NEW } }, 'abandon'],
  ])('takes the expected next step: the abort %s', (_name, options, expected) => {
    expect(decided({ ...options, targets: ['talos'], stands: 'Before', deleted: true })).toBe(expected);
  });
});
