import { expect, it } from 'vitest';
import { readSources, withoutComments } from './sources.ts';

/** A talosctl command that calls a node, up to the end of its clause. */
const CALL =
  /\btalosctl (?:apply-config|bootstrap|containers|dmesg|edit|etcd|get|health|kubeconfig|logs|meta|patch|read|reboot|reset|restart|service|time|upgrade)\b(?:(?![.,] | and |['"`\n]).)*/g;

/** These name a command without asking the reader to run it. */
const MENTIONS = ['Add --recover-skip-hash-check to talosctl bootstrap', 'is the output of talosctl get'];

it('prints no talosctl command without a node, because a talosconfig from Ichor has no default one', () => {
  const sources = readSources(['api', 'internal', 'pkg', 'ui/src']).filter(({ path }) => !/\.test\.tsx?$/.test(path));

  const unaimed = sources.flatMap(({ path, text }) => {
    const code = MENTIONS.reduce((rest, mention) => rest.replace(mention, ''), withoutComments(text));
    return [...code.matchAll(CALL)].flatMap(([line]) => (/ (?:-n|--nodes) /.test(line) ? [] : `${path}: ${line}`));
  });

  expect(unaimed).toEqual([]);
});
