import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { startIchor, untilAudit } from '../../e2e/ichor-process.ts';
import { aLab, bindWebRole, CURRENT } from './released-lab.ts';

const DNS = 'kube-system/Deployment/coredns';
const WEB = 'default/Deployment/web';

/** Tests that the current `ichor` knows of a leak that a release recorded without an operation. */
export function storedLeak(released: () => string): void {
  it.concurrent('answers a leak that an older release recorded when it refused the response', async () => {
    await using lab = await aLab();
    const respond = `cluster rotate --only ${JOIN_TARGETS.join()} --compromised --yes --settle 1s`;
    expect((await lab.ask(released(), `${respond} --to missing.yaml`)).code).toBe(6);
    const { exposed } = (await lab.ask(CURRENT, 'cluster status')).json;
    expect(exposed.map(({ target }) => target)).toEqual(JOIN_TARGETS);

    const { code, stderr } = await lab.ask(CURRENT, respond);

    expect(code, stderr).toBe(0);
    expect((await lab.ask(CURRENT, 'cluster status --check')).code).toBe(0);
  }, 900_000);
}

/** Tests that the current `ichor` continues from what releases since eb35aefc store about workloads and storage. */
export function storedFields(released: () => string): void {
  it.concurrent('finishes a rotation with the fields for workloads and storage of an older release', async () => {
    await using lab = await aLab();
    const { directory } = lab;
    const rotate = 'cluster rotate --only kubernetes,etcd --yes --follow --settle 1s';
    const options = `--restart-policy needed --skip-workload ${DNS} --ignore-storage all`;
    const old = startIchor([...`${rotate} ${options}`.split(' '), '--dir', directory], {
      home: directory,
      program: released(),
    });
    await untilAudit(directory, old, 0, (each) => each.effect === 'reboot' && each.phase === 'after');
    old.kill9();
    expect(await old.ended, old.output()).toBe(137);
    // A lab has no storage, and no workload goes down in it. So add those fields, and let the release validate them.
    const { name, creationTimestamp: at } = (await lab.ask(released(), 'operation get')).json.metadata;
    const file = join(directory, 'operations', `${name}.yaml`);
    const operation = parse(readFileSync(file, 'utf8'));
    const added = {
      storageFaults: [{ name: 'rook-ceph/OSD_DOWN', count: 1 }],
      takenDown: [{ owner: DNS, at }],
      stoppedWorkload: { owner: DNS, at },
    };
    Object.assign(operation.status.caRotation, added);
    writeFileSync(file, stringify(operation));
    for (const program of [released(), CURRENT])
      expect((await lab.ask(program, 'operation get')).json.status.caRotation).toMatchObject(added);

    const { code, json, stderr } = await lab.ask(CURRENT, rotate);

    expect(code, stderr).toBe(0);
    expect(json.operation).toMatchObject({
      metadata: { name },
      spec: { restartWorkloads: 'Needed', skipWorkloads: [DNS], ignoreStorage: ['all'] },
      status: { phase: 'Completed' },
    });
  }, 900_000);
}

/** Tests that the outcomes of workloads, which releases since 1b907d97 store in the operation, are kept. */
export function storedOutcomes(released: () => string): void {
  it.concurrent('keeps the outcomes that an older release stored, and their alarm', async () => {
    await using lab = await aLab();
    await bindWebRole(lab);
    const rotated = await lab.ask(
      released(),
      'cluster rotate --only kubernetes --restart-policy system --yes --follow --settle 1s',
    );
    expect(rotated.code, rotated.stderr).toBe(0);
    const file = join(lab.directory, 'operations', `${rotated.json.operation.metadata.name}.yaml`);
    const operation = parse(readFileSync(file, 'utf8'));
    const { workloads } = operation.status.caRotation;
    const recordOf = (name: string) => workloads.find(({ owner }) => owner === name);
    expect(recordOf(DNS)).toMatchObject({ action: 'Restarted', outcome: 'Working' });
    // A lab's pods make no requests. So mark them as silent, and let the release judge and store that.
    const plan = await lab.ask(released(), 'cluster rotate-ca --ca kubernetes --dry-run');
    recordOf(WEB).silentPods = plan.json.plan.podsToRestart
      .find(({ owner }) => owner === WEB)
      .pods.map((pod) => `default/${pod}`);
    // From ecaa2f9f on, a release goes by the programs, and derives them from the pods only if it has none.
    delete recordOf(WEB).silentPrograms;
    writeFileSync(file, stringify(operation));
    expect((await lab.ask(released(), 'cluster status --check')).code).toBe(11);
    const stored = readFileSync(file, 'utf8');
    const theirs = await lab.ask(released(), 'operation get');

    const opened = await lab.ask(CURRENT, 'operation get');
    const status = await lab.ask(CURRENT, 'cluster status --check');

    expect(opened.json.status.caRotation.workloads).toEqual(theirs.json.status.caRotation.workloads);
    expect(status.code, status.stderr).toBe(11);
    expect(status.json.workloads.counts).toMatchObject({ CutOff: 1, Down: 0, Unknown: 0 });
    expect(status.json.workloads.items[0]).toMatchObject({ owner: WEB, outcome: 'CutOff', isFailing: true });
    expect(readFileSync(file, 'utf8')).toBe(stored);
  }, 900_000);
}
