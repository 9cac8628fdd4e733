import { describe, expect, it } from 'vitest';
import { adviceText, CA_TARGETS, REASONS, TARGETS, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { anObservation, anOperation } from '../../../test/builders/rotation.ts';
import { parseCommand } from '../../../test/support/parse-command.ts';
import { decide } from '../decide.ts';
import { remediesFor, remediesOf } from './index.ts';
import { DRAFT_UID } from './remedy.ts';

function withOperation(observation, { spec = {}, metadata = {} }) {
  const { operation } = observation;
  return {
    ...observation,
    operation: { ...operation, metadata: { ...operation.metadata, ...metadata }, spec: { ...operation.spec, ...spec } },
  };
}

/** The remedies of a cluster that is blocked, in a few words each. */
function remediesIn(observation) {
  const decision = decide({ ...observation, now: observation.now + 3_600_000 });
  expect(decision.kind).toBe('blocked');
  return remediesOf(decision, observation).map(({ action, node, args }) => (args ?? [action, node]).join(' ').trim());
}

const off = (node, stage) =>
  anObservation({ targets: ['talos', 'etcd'], workers: 1, stage, except: { [node]: { unknown: 'unreachable' } } });

describe('the remedies for a blocked rotation', () => {
  it('offer to exclude an unreachable worker, or to abort before the point of no return', () => {
    expect(remediesIn(off('w1', 'Accepting'))).toEqual(
      expect.arrayContaining(['power-on w1', 'operation resume --exclude-node w1', 'operation abort rotate-1']),
    );
  });

  it('offer to retire an unreachable control plane, but not to exclude it or to abort in Dropping', () => {
    const remedies = remediesIn(off('cp2', 'Dropping'));

    expect(remedies).toEqual(expect.arrayContaining(['power-on cp2', 'operation retire-node --node cp2']));
    expect(remedies.join()).not.toMatch(/exclude|abort/);
  });

  it('say to start or reach a control plane if none can be read, and never to remove nodes', () => {
    const observation = { ...anObservation({ stage: 'Pending' }), machines: [] };

    const texts = remediesFor({ reason: 'MachineListIncomplete', message: '' }, observation).map(
      (each) => each.description,
    );

    expect(texts[0]).toMatch(/route, VPN or proxy.* power on .* TCP port 50000/);
    expect(texts.join()).not.toContain('remove');
  });

  it.each([
    ['Pending', 'MachineUnknown', false],
    ['AwaitingCredentials', 'AwaitingCredentials', false],
    ['Dropping', 'MachineUnknown', true],
  ])('call a timeout in %s a timeout, and advise a restore only if Ichor has waited', (stage, reason, hasWaited) => {
    const talos = { known: false, why: 'unreachable', message: 'any words', timedOut: true };
    const observation = anObservation({ stage });
    const machines = observation.machines.map((each) => ({ ...each, talos }));

    const texts = remediesFor({ reason, message: '' }, { ...observation, machines }).map((each) => each.description);

    expect(texts[0]).toMatch(/^The calls to cp1 timed out/);
    expect(texts.join().includes('recover etcd from a snapshot')).toBe(hasWaited);
  });

  it('advise no restore if the call that lists the nodes has only just timed out', () => {
    const unlisted = { machines: [], machinesIncomplete: 'any words', listTimedOut: true };
    const observation = { ...anObservation({ stage: 'Pending' }), ...unlisted };

    const text = adviceText({ remedies: remediesFor({ reason: 'MachineListIncomplete', message: '' }, observation) });

    expect(text).toContain('timed out');
    expect(text).not.toContain('snapshot');
  });

  it('say that aborting the response to a leak leaves the leaked secrets valid', () => {
    const observation = withOperation(off('w1', 'Accepting'), { spec: { rotation: { compromised: true } } });

    expect(remediesFor({ reason: 'EtcdAlarm', message: '' }, observation).at(-1).description).toMatch(/leaked.*valid/);
  });

  it('repeat the already excluded nodes in a suggested --exclude-node, because that option replaces the list', () => {
    const observation = withOperation(off('w1', 'Accepting'), { spec: { excludeNodes: ['w9'] } });

    expect(remediesIn(observation)).toContain('operation resume --exclude-node w9,w1');
  });

  it('include a spec patch that keeps the existing entries of excludeNodes and retiredNodes', () => {
    const spec = { excludeNodes: ['w9'], retiredNodes: [{ name: 'cp9' }] };
    const patchesFor = (node) =>
      remediesFor({ reason: 'MachineUnknown', message: '' }, withOperation(off(node, 'Dropping'), { spec })).flatMap(
        ({ patch }) => (patch === undefined ? [] : [JSON.parse(patch).spec]),
      );

    expect(patchesFor('w1')).toEqual([{ excludeNodes: ['w9', 'w1'] }]);
    expect(patchesFor('cp2')).toMatchObject([
      { retiredNodes: [{ name: 'cp9' }, { name: 'cp2', replace: true }] },
      { retiredNodes: [{ name: 'cp9' }, { name: 'cp2' }] },
    ]);
  });

  it('suggest no `ichor operation` command before the operation exists', () => {
    const observation = withOperation(off('w1', 'Pending'), { metadata: { uid: DRAFT_UID } });
    const blocker = { reason: 'MachineUnknown', message: 'w1 is unreachable' };

    const text = adviceText({ ...blocker, remedies: remediesFor(blocker, observation) });

    expect(text).toContain('Repeat the command with --exclude-node w1');
    expect(text).not.toContain('ichor operation');
  });

  it('advise rebooting only the node whose etcd is down, so that a cluster of three control planes keeps its quorum', () => {
    const except = {
      cp1: { talos: { etcdService: { running: false, healthy: false } } },
      cp2: { apiServer: { ready: false, message: 'etcd failed' } },
    };
    const remedies = remediesIn(anObservation({ targets: ['etcd'], stage: 'Dropping', except }));

    expect(remedies.filter((each) => each.startsWith('reboot'))).toEqual(['reboot cp1']);
  });

  it('are those that the failed check supplies, if any, instead of the defaults for its reason code', () => {
    const own = { action: 'fix', description: 'Replace the disk.' };

    expect(remediesFor({ reason: 'EtcdAlarm', message: '', remedies: [own] }, off('w1', 'Dropping'))).toEqual([own]);
  });

  it('contain only valid `ichor` commands and spec patches, whatever the reason for the block', async () => {
    const rotation = (targets) => ({ type: 'Rotation', rotation: { targets, compromised: true, nodes: [] } });
    const observations = ['Pending', 'Accepting', 'Dropping'].flatMap((stage) =>
      ['w1', 'cp2'].map((node) => withOperation(off(node, stage), { spec: rotation(CA_TARGETS) })),
    );
    const drafts = observations.map((each) =>
      withOperation(each, { spec: rotation(TARGETS), metadata: { uid: DRAFT_UID } }),
    );
    const remedies = [...observations, ...drafts].flatMap((observation) =>
      Object.keys(REASONS).flatMap((reason) => remediesFor({ reason, message: '' }, observation)),
    );
    const lines = remedies.flatMap(({ action, args }) =>
      args === undefined ? [] : [...(action === 'rerun' ? ['cluster', 'rotate'] : []), ...args].join(' '),
    );

    expect(remedies.filter(({ description }) => !/\.$/.test(description))).toEqual([]);
    expect(new Set(lines).size).toBeGreaterThan(15);
    for (const line of new Set(lines)) await parseCommand([...line.split(' '), '-n', 'ichor', '--cluster', 'prod']);
    for (const { field, patch } of remedies.filter(({ action, field }) => action === 'run' && field !== undefined)) {
      const { spec } = JSON.parse(patch, (_, value) => value ?? undefined);
      expect(TalosOperation.shape.spec.safeParse({ ...anOperation().spec, ...spec }).error, field).toBeUndefined();
    }
  });
});
