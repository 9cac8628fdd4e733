// How the owner restarts the workloads that Ichor has left.
import { type Remedy, SKIP_RESTART_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import { names } from './checks/check.ts';
import { protectedDataOf } from './checks/data.ts';
import { annotate, awaitStart, heal, pass, reload, replacePods, restartContainers } from './hands.ts';
import type { Session } from './owner.ts';
import { skipValueIn, stopsIn } from './printed.ts';
import { stopContainer } from './world/containers.ts';
import { type App, isSick, livePods, usesStaleToken } from './world/model.ts';

/** Restarts each application that still uses an old token, in the printed way if there is one. */
export async function renewTokens(
  session: Session,
  message: string,
  { description = '' }: Partial<Remedy> = {},
): Promise<true> {
  const { site } = session;
  for (const app of site.apps.filter(usesStaleToken)) {
    const step = stepIn(description, app);
    if (names(step, app) && stopsIn(step).length > 0 && !app.pods.some(isSick))
      await restartContainers(site, app, step);
    else if (!names(message, app) && app.pods.some((pod) => protectedDataOf(session.scene, pod).length > 0)) {
      // Ichor has not asked for this restart, as for a cached token of the new key, so the owner chooses the way.
      for (const pod of livePods(app))
        for (const container of app.spec.containers.keys()) stopContainer(site, pod, container, 'owner');
      await awaitStart(site, app);
    } else {
      expectWarning(session, app, step);
      heal(site, app);
      await replacePods(site, app);
    }
  }
  // Ichor looks at the count of stale uses again after five minutes.
  await pass(site, 300);
  return true;
}

/** The part of a remedy that is about an application, or else all of it. */
const stepIn = (text: string, app: App): string =>
  text.split(/(?=For apps\/)/).find((each) => names(each, app)) ?? text;

/** Takes the printed step for each workload that holds the switch. Returns whether there was one. */
export async function takeSteps(session: Session, { description = '' }: Partial<Remedy> = {}): Promise<boolean> {
  const { site } = session;
  const awaited = site.apps.filter((app) => names(description, app));
  for (const app of awaited) {
    const step = stepIn(description, app);
    const namesContainers = stopsIn(step).length > 0;
    if (app.pods.some(isSick)) {
      heal(site, app);
      await awaitStart(site, app);
      // The printed IDs have gone with the sick pods, so the owner asks again.
      if (namesContainers) continue;
    }
    if (namesContainers) await restartContainers(site, app, step);
    else if (step.includes('reload')) await reload(site, app);
    else {
      expectWarning(session, app, step);
      await replacePods(site, app);
    }
    if (step.includes(SKIP_RESTART_ANNOTATION)) annotate(site, app, skipValueIn(step));
  }
  return awaited.length > 0;
}

/** Called before the owner takes a step that replaces an application's pods. */
export function expectWarning({ scene, fail }: Session, app: App, step: string): void {
  const [, warning = ''] = step.split('emptyDir');
  if (app.pods.flatMap((pod) => protectedDataOf(scene, pod)).some((name) => !warning.includes(name)))
    fail('W9 a step that replaces a pod says what it erases', `${app.spec.name}: ${step}`);
}
