import { expect, it } from 'vitest';
import { SKIP_RESTART_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import { beginReboot } from '../../../internal/simulator/index.ts';
import { clusterWith } from '../applications/builders.ts';
import { isAnnotated } from '../applications/checks/check.ts';
import { dataSurvives, ERASES_DATA } from '../applications/checks/data.ts';
import { giveUp, pass, rolloutRestart } from '../applications/hands.ts';
import { setUp, watch } from '../applications/run.ts';
import type { AppSpec } from '../applications/world/model.ts';

const FILE: Partial<AppSpec> = { emptyDirs: [{ name: 'data', holds: 'file' }] };

/** A rotation that has just begun under one application, with the test in Ichor's place. */
async function begun(spec: Partial<AppSpec>) {
  const { site } = await setUp(clusterWith('1+0', [spec]), []);
  const { scene } = watch(site, () => undefined);
  const broken = new Set<string>();
  const check = dataSurvives(scene, (rule) => broken.add(rule));
  site.onStop = check.stopping;
  check.command('cluster rotate --only etcd');
  check.reported('act', '');
  const [app] = site.apps;
  async function after(what: 'reboot' | 'rollout'): Promise<string[]> {
    if (what === 'reboot') beginReboot(site.world, site.world.find('cp1'), true);
    else rolloutRestart(site, app);
    await pass(site, 300);
    return [...broken];
  }
  return { site, scene, app, check, after, broken };
}

it.each<[string, 'reboot' | 'rollout', Partial<AppSpec>, string[]]>([
  ['a file', 'reboot', FILE, [ERASES_DATA]],
  ['a file', 'rollout', FILE, [ERASES_DATA]],
  ['the databases of two replicas', 'rollout', { replicas: 2, emptyDir: 'db' }, [ERASES_DATA]],
  ['the files of two replicas', 'rollout', { ...FILE, replicas: 2 }, []],
  ['a file beside a writable claim', 'rollout', { ...FILE, claim: 'writable' }, []],
  ["an init container's file", 'reboot', { initSeconds: 2, emptyDirs: [{ name: 'data', holds: 'init-file' }] }, []],
])('judges the loss of %s in a %s', async (_what, how, spec, rules) => {
  expect(await (await begun(spec)).after(how)).toEqual(rules);
});

it('lets reboots erase a pod that was given up, and its successor, which a rollout must keep', async () => {
  const { site, app, after } = await begun(FILE);
  giveUp(site, app.pods);

  expect([await after('reboot'), await after('reboot'), await after('rollout')]).toEqual([[], [], [ERASES_DATA]]);
});

it('objects to a refusal for a pod with nothing to lose, or one that was given up', async () => {
  const { site, app, check, broken } = await begun({ emptyDirs: [{ name: 'data', holds: 'placeholders' }] });

  check.refused(app.pods);
  giveUp(site, app.pods);
  check.refused(app.pods);

  expect([...broken]).toEqual(['W9 a rotation asks only about a loss', 'W9 a rotation asks about a pod once']);
});

it('counts a skip for one rotation only while the cluster has its secret', async () => {
  const { site, scene, app } = await begun({});
  const counts = (value: string): boolean => {
    app.annotations = { [SKIP_RESTART_ANNOTATION]: value };
    return isAnnotated(scene, app);
  };
  const current = site.world.bundle.kubernetes.certificate.fingerprint.slice(0, 12);

  expect(['true', `for-${current}`, 'for-000000000000'].map(counts)).toEqual([true, true, false]);
});
