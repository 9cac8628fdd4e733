import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { TARGETS } from '../../api/v1alpha1/index.ts';
import { runCli } from '../../internal/cli/run-cli.ts';
import { createConnections } from '../../internal/engine/index.ts';
import { startLab } from '../../internal/lab/index.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { aCliEnvironment, aFolder } from '../builders/cli.ts';
import { describeReal } from '../support/real.ts';

describeReal('ichor cluster rotate, on a lab', { loopback: true }, () => {
  it('a leak response replaces all nine secrets with five config applies to the control plane and one write of the bundle', async () => {
    const home = aFolder();
    const lab = await startLab({
      directory: home.path,
      controlPlanes: 1,
      workers: 2,
      talosVersion: '1.14.1',
      bootSeconds: 0.5,
    });
    onTestFinished(async () => {
      await lab.close();
      home[Symbol.dispose]();
    });
    async function ichor(line) {
      const { environment, printed } = aCliEnvironment({ directory: home.path, connections: createConnections({}) });
      expect(await runCli(line.split(' '), { ...environment, clock: createSystemClock() }), printed.stderr).toBe(0);
      return printed.stdout;
    }
    const read = (name) => readFileSync(join(home.path, name), 'utf8');
    const values = (text) => [...text.matchAll(/^\s*\w+: (\S{20,})$/gm)].map(([, value]) => value);
    const leaked = values(read('secrets.yaml'));
    const backup = JSON.parse(await ichor('etcd backup now -o json'));
    lab.world.find('w2').apid.failsToRestart = true;

    const result = JSON.parse(await ichor('cluster rotate --all --compromised --yes --follow --settle 1s -o json'));

    expect(result.plan).toMatchObject({ apiServerRestarts: 5, reboots: { atLeast: 2 }, targets: TARGETS });
    expect(Object.fromEntries(result.secrets.map(({ target, result }) => [target, result]))).toEqual({
      ...Object.fromEntries(TARGETS.map((target) => [target, 'refused'])),
      'cluster-identity': 'indirect',
    });
    expect(result.leftToUser[0]).toMatch(/contents of every Kubernetes Secret/);
    const audit = read('audit.jsonl')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const count = (name, node) =>
      audit.filter(({ effect, phase, machine }) => phase === 'before' && name.test(effect) && machine === node).length;
    expect([count(/^apply-/, 'cp1'), count(/^reboot$/, 'cp1'), count(/^replace-bundle$/)]).toEqual([5, 2, 1]);

    expect(result.operation.status.caRotation.apidRestarts).toMatchObject([
      { machine: 'w1', state: 'Restarted' },
      { machine: 'w2', state: 'Failed' },
    ]);
    expect(result.message).toMatch(/apid could not be restarted.*: w2 \(/);
    expect(await ichor('operation report')).toMatch(/apid could not be restarted/);

    expect(leaked.length).toBeGreaterThanOrEqual(14);
    const configs = lab.world.machines().map(({ config }) => config);
    expect(leaked.filter((value) => [read('secrets.yaml'), ...configs].some((text) => text.includes(value)))).toEqual(
      [],
    );
    expect(readdirSync(home.path).filter((name) => /archive|previous|rotation/.test(name))).toEqual([]);
    await ichor('cluster status --check --expiry-days 0');
    await ichor(`etcd backup decrypt ${backup.name} --to restored.db`);
  });

  it('keeps the plan for a rotation after a leak within 45 lines and five warnings, and offers a backup', async () => {
    using home = aFolder();
    await using _lab = await startLab({
      directory: home.path,
      controlPlanes: 3,
      workers: 1,
      talosVersion: '1.14.1',
      bootSeconds: 0.5,
    });
    async function ichor(line) {
      const made = aCliEnvironment({ directory: home.path, connections: createConnections({}) });
      await runCli(line.split(' '), { ...made.environment, clock: createSystemClock() });
      return made.printed.stdout + made.printed.stderr;
    }

    const plan = await ichor('cluster rotate --all --compromised --dry-run');

    expect(plan).toMatch(/6 to 9 reboots.*Last etcd backup: none.*Dry run: the nodes accept/s);
    expect(plan.trimEnd().split('\n').length, plan).toBeLessThanOrEqual(45);
    expect(/Warnings:\n(.*?)\nLast etcd backup/s.exec(plan)?.[1].split('\n').length, plan).toBeLessThanOrEqual(5);

    const start = 'cluster rotate --only kubernetes-aggregator';
    const stop = new AbortController();
    const write = (text) => text.startsWith('Backed up') && stop.abort();
    const made = aCliEnvironment({
      directory: home.path,
      connections: createConnections({}),
      answers: [true, true],
      interrupted: stop.signal,
    });
    const stdout = { ...made.environment.stdout, write };
    await runCli(start.split(' '), { ...made.environment, stdout, clock: createSystemClock() });
    await ichor('operation abort --yes');

    expect(made.questions[1]).toContain('Back up etcd first?');
    expect(await ichor(start)).toMatch(/Last etcd backup: \d{4}-.* ago\./);
  });
});
