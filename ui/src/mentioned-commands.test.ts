import { expect, it } from 'vitest';
import { passagesOf } from './mentioned-commands.ts';

it.each([
  [
    'Check etcd on cp1, cp2 with «talosctl -n 192.0.2.1,192.0.2.2 service etcd» and «talosctl -n 192.0.2.1,192.0.2.2 logs etcd».',
  ],
  [
    'Find its container with «talosctl -n fd00::1 containers -k», and read its log with «talosctl -n fd00::1 logs -k ID».',
  ],
  ['Reboot cp1 with «talosctl reboot --nodes 192.0.2.1», so that its services load their keys.'],
  ['Compare «talosctl -n cp1 etcd members» with the control planes. Remove it with talosctl etcd remove-member.'],
  ['Otherwise read talosctl logs controller-runtime on one of them, or run talosctl -n NODE dmesg.'],
  ["Use «ichor operation retire-node --dir '/my prod. It'\\''s on' --node cp2.example», adding --replace to wait."],
  ['If w1 is gone for good, run «kubectl delete node w1».'],
  ['Delete the old pod («kubectl -n db delete pod on-call-0»), which stops it.'],
  ['For db, run «talosctl -n fd00::1 restart -k db/db-0:db:3f9c && sleep 15» (a new pod would start without it).'],
  ['To erase it instead, run «kubectl annotate pod -n works db-0 a=true».'],
  ['If talosctl reaches no node, also run talosctl reboot. With kubectl, set spec.paused.'],
  ['Repeat ichor operation retire-node without --replace.'],
])('finds only the marked commands in: %s', (marked) => {
  const expected = [...marked.matchAll(/«(.*?)»/g)].map(([, line]) => line);
  const text = marked.replaceAll(/[«»]/g, '');
  const passages = passagesOf(text);

  expect(passages.flatMap(({ commands }) => commands)).toEqual(expected);
  expect(passages.map((each) => each.text).join(' ')).toBe(text);
});

it('keeps a command with the sentence that says when to run it', () => {
  expect(passagesOf('Power on w1. If it is gone, run kubectl delete node w1. Then wait.')).toEqual([
    { text: 'Power on w1. If it is gone, run kubectl delete node w1.', commands: ['kubectl delete node w1'] },
    { text: 'Then wait.', commands: [] },
  ]);
});

it('takes a command on a line of its own whole, and does not repeat it in the text', () => {
  const commands = ['kubectl annotate pod -n works first a=true', 'kubectl -n db annotate pod/on a=true'];

  expect(passagesOf(`To give them up, run:\n${commands.join('\n')}\nNothing has changed.`)).toEqual([
    { text: 'To give them up, run:', commands },
    { text: 'Nothing has changed.', commands: [] },
  ]);
});
