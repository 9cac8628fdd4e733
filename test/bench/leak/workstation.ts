import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { folderOf } from '../../support/folder.ts';
import { output, run } from '../../support/run.ts';

export interface Link {
  readonly roundTripMs: number;
  readonly megabits: number;
}

/** A network namespace that reaches a bridge over a slow link. */
export interface Workstation extends AsyncDisposable {
  /** The path of the namespace. */
  readonly network: string;
  /** The bytes that have crossed the link so far, with all headers. */
  traffic(): Promise<{ readonly received: number; readonly sent: number }>;
}

interface Place {
  readonly namespace: string;
  readonly bridge: string;
  /** A free address in the bridge's /24. */
  readonly address: string;
}

export async function openWorkstation({ namespace, bridge, address }: Place, link: Link): Promise<Workstation> {
  await using undo = new AsyncDisposableStack();
  const program = join(undo.use(await folderOf({})).path, 'link');
  await output('go', ['build', '-trimpath', '-o', program, join(import.meta.dirname, 'link/main.go')], {
    env: { CGO_ENABLED: '0' },
    timeoutMs: 600_000,
  });
  await output('ip', ['netns', 'add', namespace]);
  undo.defer(async () => void (await run('ip', ['netns', 'del', namespace])));

  const [near, far] = [`${bridge}near`, `${bridge}far`];
  const args = [`-delay=${link.roundTripMs / 2}ms`, `-mbit=${link.megabits}`, near, far];
  // A real link does not slow down when the host is busy.
  const child = spawn('nice', ['-n', '-15', program, ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(child, 'close');
  undo.defer(async () => {
    child.kill();
    await ended;
  });
  await Promise.race([once(child.stdout, 'data'), ended]);

  const inside = (...words: string[]): Promise<string> => output('ip', ['-n', namespace, ...words]);
  // A bridge takes the lowest address of its ports, and a change would cut the nodes off from their gateway for a while.
  await output('ip', ['link', 'set', near, 'address', 'fe:ff:ff:ff:ff:ff']);
  await output('ip', ['link', 'set', near, 'master', bridge, 'up']);
  await output('ip', ['link', 'set', far, 'netns', namespace]);
  await inside('addr', 'add', `${address}/24`, 'dev', far);
  for (const device of ['lo', far]) await inside('link', 'set', device, 'up');
  const opened = undo.move();
  return {
    network: `/run/netns/${namespace}`,
    async traffic() {
      const [{ stats64 }] = JSON.parse(await inside('-json', '-stats', 'link', 'show', far));
      return { received: stats64.rx.bytes, sent: stats64.tx.bytes };
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
