import { expect, it } from 'vitest';
import { passagesOf } from './mentioned-commands.ts';

it.each([
  [
    'Check etcd on cp1, cp2 with «talosctl -n 192.0.2.1,192.0.2.2 service etcd» and «talosctl -n 192.0.2.1,192.0.2.2 logs etcd».',
  ],
  ['Find its container with «talosctl -n fd00::1 containers -k», and read its log with «talosctl logs -k ID».'],
  ['Reboot cp1 with «talosctl reboot --nodes 192.0.2.1», so that its services load their keys.'],
  ['Compare «talosctl etcd members» with the control planes. Remove it with talosctl etcd remove-member.'],
  ['Otherwise read «talosctl logs controller-runtime» on one of them.'],
  ["Use «ichor operation retire-node --dir '/my prod. It'\\''s on' --node cp2.example», adding --replace to wait."],
  ['If w1 is gone for good, run «kubectl delete node w1».'],
  ['Delete the old pod («kubectl -n db delete pod on-call-0»), which stops it.'],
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
