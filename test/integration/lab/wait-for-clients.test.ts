import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { createConnections } from '../../../internal/engine/index.ts';
import { startLab } from '../../../internal/lab/index.ts';
import { storeConfiguration } from '../../../internal/simulator/transitions.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { createCa } from '../../../pkg/pki/index.ts';
import { aCliEnvironment, aFolder } from '../../builders/cli.ts';
import { callKubernetes, callTalos } from '../../builders/other-clients.ts';
import { withAcceptedCa } from '../../builders/planted-access.ts';
import { waitFor } from '../../talos/wait.ts';

it('a leak response waits until each client with old credentials has switched or is waived by the user', async () => {
  const home = aFolder();
  const lab = await startLab({
    directory: home.path,
    controlPlanes: 1,
    workers: 0,
    talosVersion: '1.14.1',
    bootSeconds: 0.5,
  });
  const over = new AbortController();
  onTestFinished(async () => {
    over.abort();
    await lab.close();
    home[Symbol.dispose]();
  });
  function start(line) {
    const options = { directory: home.path, connections: createConnections({}), interrupted: over.signal };
    const { environment, printed } = aCliEnvironment(options);
    return { printed, code: runCli(line.split(' '), { ...environment, clock: createSystemClock() }) };
  }
  async function ichor(line, expected = 0) {
    const { printed, code } = start(line);
    expect(await code, printed.stderr).toBe(expected);
    return printed.stdout + printed.stderr;
  }
  const read = () => ['kubeconfig', 'talosconfig'].map((name) => readFileSync(join(home.path, name), 'utf8'));
  const old = read();
  let [kubeconfig, talosconfig] = old;
  const round = () =>
    Promise.allSettled([
      callKubernetes(kubeconfig, 'argocd/3'),
      callTalos(talosconfig, 'backup/1'),
      callKubernetes(old[0], '<b>/1'),
    ]);
  await round();
  void (async () => {
    while (!over.signal.aborted) await sleep(700).then(round);
  })();
  const { certificate } = await createCa('talos', { now: Date.now() });
  const [plane] = lab.world.planes();
  storeConfiguration(lab.world, plane, withAcceptedCa(plane.config, certificate), { staged: false });
  const planted = certificate.fingerprint.slice(0, 16);
  const rotate = 'cluster rotate --only talos,kubernetes --compromised --yes --follow --settle 1s';

  expect(await ichor(rotate, 4)).toContain(`trusted, but not in the bundle: ${planted} (talos CA`);
  const plan = await ichor(`${rotate} --keep-trusted ${planted} --dry-run`);
  expect(plan).toMatch(/admin\/argocd@\S+ +kubernetes +certificate +\S+ +old\n/);
  expect(plan).toMatch(/os:admin\/backup@\S+ +talos +certificate +\S+ +old\n/);

  const rotation = start(`${rotate} --keep-trusted ${planted} --wait-for-clients 4s`);
  const waitsFor = (names) =>
    waitFor(`the wait for ${names}`, 240_000, () =>
      new RegExp(`old credential: ${names};`).test(rotation.printed.stdout),
    );
  await waitsFor('admin/<b>@\\S+, admin/argocd@\\S+, os:admin/backup@\\S+');
  [kubeconfig, talosconfig] = read();
  await waitsFor('admin/<b>@\\S+');
  const explained = await ichor('operation explain --stored');
  expect(explained).toMatch(/reason +AwaitingClients/);
  expect(explained.match(/(argocd|backup)@.* switched\n/g)).toHaveLength(2);
  await ichor('operation continue --waive-client admin/<b>');
  await ichor('operation continue --waive-client admin/other');

  expect(await rotation.code, rotation.printed.stderr).toBe(0);
  expect(rotation.printed.stdout).toMatch(/used an old credential during the rotation.*admin\/<b>@.*rotate again/s);
  expect(rotation.printed.stdout).toContain('The access list did not change');
  const page = await ichor('operation report --format html');
  expect(page).toContain('">admin/&#60;b&#62;@');
  expect(JSON.parse(await ichor('operation report')).report.oldCredentialUse.total).toBe(3);
});
