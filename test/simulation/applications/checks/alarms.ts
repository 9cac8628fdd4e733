import { SKIP_RESTART_ANNOTATION } from '../../../../api/v1alpha1/index.ts';
import { type App, type Client, type ClientSpec, clientsOf, isServing, servingCount } from '../world/model.ts';
import { lacksRoom } from '../world/room.ts';
import { type Check, type Fail, rowOf, type Scene, type Status, soundCount } from './check.ts';
import { describe } from './working.ts';

/** How long an alarm may lag behind the world, counted from the end of the rotation at the earliest. */
const LAG_MS = 180_000;

const LONGEST_WATCH_MS = 600_000;

/** A poller is steady after this many calls over this time. It may be missed for as many calls. */
const STEADY = { calls: 10, ms: 300_000 };

/**
 * W3: a healthy workload raises no alarm, and does not stay unknown if all its containers call steadily. One that Ichor
 * stopped, displaced or cut off raises an alarm, and keeps it until it works, is gone or is dismissed.
 */
export function alarmsAreTrue(scene: Scene, fail: Fail): Check {
  const { world, apps, log } = scene;
  const before = new Map(apps.map((app) => [app, servingCount(app)]));
  const [troubledAt, readyAt] = [new Map<App, number>(), new Map<App, number>()];
  const [stopped, alarmed] = [new Set<App>(), new Set<App>()];
  /** The clients whose habit was in the log when Ichor was asked. */
  const regular = new Set<Client>();
  let endedAt: number | undefined;

  const isDown = (app: App): boolean => servingCount(app) < Math.min(before.get(app), app.replicas);
  const isTroubled = (app: App): boolean => isDown(app) || clientsOf(app).some(({ lostAt }) => lostAt !== undefined);
  const since = (at = 0): number => world.clock.now() - Math.max(at, endedAt ?? 0);

  function isRegular({ spec, accepted }: Client): boolean {
    const logged = accepted.filter((at) => at >= log.since);
    if (spec.calls === 'watch') return logged.length > 0;
    return spec.calls === 'poll' && logged.length >= STEADY.calls && logged.at(-1) - logged[0] >= STEADY.ms;
  }

  function isMissed({ spec, lostAt = Infinity }: Client): boolean {
    const pollMs = spec.calls === 'poll' ? STEADY.calls * spec.every * 1_000 : 0;
    // What a rollover took may have held a request, even a watch that is still open. Only the rest shows a silence.
    const watchMs = spec.calls === 'watch' && log.since > lostAt ? LONGEST_WATCH_MS + LAG_MS : 0;
    return since(Math.max(lostAt, log.since)) >= Math.max(LAG_MS, pollMs, watchMs);
  }

  function judge(status: Status, app: App): void {
    const row = rowOf(status, app);
    const said = `${app.spec.name} is ${row ? `${row.outcome}: ${row.reason}` : 'not listed'}`;
    const isDismissed = SKIP_RESTART_ANNOTATION in app.annotations;
    if (row?.isFailing) {
      alarmed.add(app);
      if (status.passes) fail('W3 an alarm fails the check', said);
      if (isDismissed) fail('W3 an alarm can be dismissed', said);
      if (world.clock.now() - (troubledAt.get(app) ?? 0) >= LAG_MS) fail('W3 a healthy workload raises no alarm', said);
    } else if (!isDismissed) judgeQuiet(app, said);
    if (row?.outcome === 'Unknown' && isEvident(app)) fail('W3 a workload that evidently works is not unknown', said);
  }

  /** Whether a whole log has long shown every container of a healthy workload at work. */
  function isEvident(app: App): boolean {
    const { containers } = app.spec;
    const isSteady = ({ calls, every, leads, endsAt }: ClientSpec): boolean =>
      !leads && endsAt === undefined && (calls === 'watch' || (calls === 'poll' && every <= 60));
    const lasting = containers.map((clients) => clients.filter(({ calls }) => calls !== 'start'));
    return (
      log.since === 0 &&
      since(troubledAt.get(app)) >= LONGEST_WATCH_MS + LAG_MS &&
      soundCount(app) === app.replicas &&
      lasting.every((clients) => clients.length > 0 && clients.every(isSteady))
    );
  }

  function judgeQuiet(app: App, said: string): void {
    const lost = clientsOf(app).filter((client) => regular.has(client) && client.lostAt !== undefined);
    const missed = lost.find(isMissed);
    if (alarmed.has(app) && (isDown(app) || lost.length > 0)) fail('W3 an alarm stays', said);
    else if (missed) fail('W3 a lost API raises an alarm', `${describe(app, missed)} is cut off, but ${said}`);
    else if (stopped.has(app) && soundCount(app) < app.replicas && since(readyAt.get(app)) >= LAG_MS)
      fail('W3 a workload that is down raises an alarm', said);
    else if (servingCount(app) === 0 && lacksRoom(scene, app) && since(readyAt.get(app)) >= LAG_MS)
      fail('W3 a displaced workload raises an alarm', said);
  }

  return {
    tick() {
      for (const app of apps) {
        if (isTroubled(app)) troubledAt.set(app, world.clock.now());
        else alarmed.delete(app);
        if (!isDown(app)) readyAt.set(app, world.clock.now());
      }
    },
    stopping(pod) {
      if (isServing(pod)) stopped.add(pod.app);
    },
    status(status) {
      endedAt ??= world.clock.now();
      for (const client of apps.flatMap(clientsOf).filter(isRegular)) regular.add(client);
      for (const app of apps) judge(status, app);
    },
  };
}
