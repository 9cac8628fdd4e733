import { describe, expect, it } from 'vitest';
import { TalosError } from '../../../pkg/talos/index.ts';
import { aCluster } from '../../../test/builders/machine.ts';
import { createManualClock } from '../../../test/builders/manual-clock.ts';
import type { ListedMachine } from '../machines.ts';
import type { MachineRef, Session } from '../session.ts';
import { lookForUnlisted, type Members } from './unlisted.ts';

/** `cp1` and `w1` have Nodes, and are in `boot-1`. */
const SEEN = aCluster({ controlPlanes: 1, workers: 1 });
const LISTED = SEEN.map(({ name, address, role }) => ({ name, address, role, node: undefined })) as ListedMachine[];
const NAMED = { cp1: ['10.0.0.1'], w1: ['10.0.0.1'] };

/**
 * Sets up an observation in which discovery lists `members`, and given addresses return a boot ID or reject the client.
 */
function aLook(members: Readonly<Record<string, readonly string[]>>, answers: Readonly<Record<string, string>> = {}) {
  const asked: string[] = [];
  const clock = createManualClock();
  const remembered: Members = { asked: new Map(), listed: new Set() };
  const fail = (kind: 'unreachable' | 'untrusted-client') =>
    new TalosError({ kind, machine: 'any', call: 'Get BootIDs', outcome: 'not-done', detail: 'no' });
  const session = {
    talos: async (machine: MachineRef, work: (client: unknown) => unknown) =>
      work({
        list: async () => Object.entries(members).map(([id, addresses]) => ({ metadata: { id }, spec: { addresses } })),
        bootId: async () => {
          asked.push(machine.address);
          const answer = answers[machine.address];
          if (answer === undefined) throw fail('unreachable');
          if (answer === 'refuses') throw fail('untrusted-client');
          return answer;
        },
      }),
  } as unknown as Session;
  const look = (machines = LISTED) => lookForUnlisted({ session, clock, members: remembered, machines })(SEEN);
  return { look, asked, clock };
}

describe('Talos machines without a Kubernetes Node', () => {
  it('are found in discovery and reported with the address at which they respond', async () => {
    const { look, asked } = aLook({ ...NAMED, w9: ['10.9.0.9', '10.0.0.9'] }, { '10.0.0.9': 'boot-9' });

    expect(await look()).toEqual({ known: true, value: [{ name: 'w9', address: '10.0.0.9', answers: true }] });
    expect(asked).toEqual(['10.9.0.9', '10.0.0.9']);
  });

  it('are not reported if every member in Talos discovery has a Node', async () => {
    expect(await aLook(NAMED).look()).toEqual({ known: true, value: [] });
  });

  it('do not include an outdated discovery entry whose address belongs to a known Node', async () => {
    const { look, asked } = aLook({ ...NAMED, gone: ['10.0.0.1'] });

    expect(await look()).toEqual({ known: true, value: [] });
    expect(asked).toEqual([]);
  });

  it('do not include a discovery entry with an unfamiliar address but the boot ID of a known Node', async () => {
    const { look } = aLook({ ...NAMED, other: ['192.168.7.1'] }, { '192.168.7.1': 'boot-1' });

    expect(await look()).toEqual({ known: true, value: [] });
  });

  it("count as reachable if they reject Ichor's client certificate but serve a certificate of this cluster", async () => {
    const { look } = aLook({ ...NAMED, w9: ['10.0.0.9'] }, { '10.0.0.9': 'refuses' });

    expect(await look()).toEqual({ known: true, value: [{ name: 'w9', address: '10.0.0.9', answers: true }] });
  });

  it('are probed only every thirty seconds while unreachable', async () => {
    const { look, asked, clock } = aLook({ ...NAMED, w9: ['10.0.0.9'] });
    const unheard = { known: true, value: [{ name: 'w9', address: '10.0.0.9', answers: false }] };
    expect(await look()).toEqual(unheard);
    await clock.advance(29_999);

    expect(await look()).toEqual(unheard);
    expect(asked).toHaveLength(1);
    await clock.advance(1);
    expect(await look()).toEqual(unheard);
    expect(asked).toHaveLength(2);
  });

  it('count as reachable for ten minutes after their last response', async () => {
    const answers: Record<string, string> = { '10.0.0.9': 'boot-9' };
    const { look, clock } = aLook({ ...NAMED, w9: ['10.0.0.9'] }, answers);
    await look();
    delete answers['10.0.0.9'];

    await clock.advance(599_999);
    expect(await look()).toMatchObject({ value: [{ name: 'w9', answers: true }] });
    await clock.advance(1);
    expect(await look()).toMatchObject({ value: [{ name: 'w9', answers: false }] });
  });

  it('count as unreachable as soon as they stop responding, if their Node was deleted', async () => {
    const answers: Record<string, string> = { '10.0.0.9': 'boot-9' };
    const { look } = aLook({ ...NAMED, w9: ['10.0.0.9'] }, answers);
    await look([...LISTED, { name: 'w9', address: '10.0.0.9', role: 'worker', node: undefined }]);
    expect(await look()).toMatchObject({ value: [{ name: 'w9', answers: true }] });

    delete answers['10.0.0.9'];

    expect(await look()).toMatchObject({ value: [{ name: 'w9', answers: false }] });
  });

  it('cannot be determined if Talos discovery lacks even the known Nodes, as when discovery is disabled', async () => {
    expect(await aLook({}).look()).toEqual({
      known: false,
      why: 'failed',
      message: 'discovery names 0 of the 2 machines in the list',
    });
  });

  it('are reported if Talos discovery lists one, even if discovery lacks the known Nodes', async () => {
    const { look } = aLook({ w9: ['10.0.0.9'] }, { '10.0.0.9': 'boot-9' });

    expect(await look()).toEqual({ known: true, value: [{ name: 'w9', address: '10.0.0.9', answers: true }] });
  });
});
