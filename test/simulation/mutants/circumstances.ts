import type { KeyFlaw } from '../../../internal/simulator/index.ts';
import type { Scenario } from '../harness/index.ts';
import { brisk, edit, type Mutant } from './mutant.ts';

const ACT_STORE = 'internal/engine/act/store.ts';
const LINT_ROTATION = 'pkg/pki/lint-rotation.ts';

function flawed(flaw: KeyFlaw): Scenario {
  return brisk('1+0', ['talos', 'etcd'], { keySource: { target: 'etcd', flaw, forMs: 30_000 } });
}

/** Faults that show only with unusual clocks, dates, keys, texts and records. */
export const CIRCUMSTANCE_MUTANTS: readonly Mutant[] = [
  {
    name: 'only a clock that is behind counts as wrong',
    row: 'H1',
    edits: [edit('internal/rotation/gates/clocks-agree.ts', 'if (Math.abs(aheadMs) <=', 'if (-aheadMs <=')],
    scenarios: [brisk('3+0', ['talos'], { skew: { machine: 'cp2', aheadMs: 3_600_000 }, expect: 'blocked' })],
  },
  {
    name: 'the old CA must sign for us to the end, also when it has expired on the way',
    row: 'H3',
    edits: [edit('internal/engine/identities.ts', 'identities.length === 0 && failed', 'failed')],
    scenarios: [
      brisk('1+0', ['talos'], {
        expiry: { target: 'talos', inMs: 120_000 },
        // In Dropping.
        faults: [{ at: 19, outcome: 'crash-before' }],
        awayMs: 150_000,
      }),
    ],
  },
  {
    name: 'an old CA that has expired is refused like a new one',
    row: 'H4',
    edits: [
      edit(
        LINT_ROTATION,
        '({ target, old }) => lintOld(',
        "({ target, old }) => old.key ? lintCa(old, { ...options, name: 'the old CA' }) : lintOld(",
      ),
    ],
    scenarios: [
      brisk('1+0', ['kubernetes-aggregator'], { expiry: { target: 'kubernetes-aggregator', inMs: -86_400_000 } }),
    ],
  },
  {
    name: 'years after 2049 are written with two digits',
    row: 'H6',
    edits: [
      edit(
        'pkg/pki/sign.ts',
        'return new Date(Math.floor(ms / 1000) * 1000);',
        'const date = new Date(Math.floor(ms / 1000) * 1000); date.setUTCFullYear(1950 + ((date.getUTCFullYear() - 1950) % 100)); return date;',
      ),
    ],
    scenarios: [brisk('1+0', ['talos'], { date: '2040-02-29T12:00:00Z' })],
  },
  {
    name: 'a new CA may have the subject and the key identifier of the old one',
    row: 'H7',
    edits: [edit(LINT_ROTATION, '    ...changes.flatMap(lintIdentifiers),\n', '')],
    scenarios: [flawed('same-identifier')],
  },
  {
    name: 'the new etcd CA is appended to the text of the old one, whatever that ends with',
    row: 'H8',
    edits: [
      edit(
        'pkg/machineconfig/ca-home.ts',
        'shape.write(next)',
        'shape.write(next.startsWith(pem) ? pem + next.slice(pem.length).trimStart() : next)',
      ),
    ],
    scenarios: [brisk('1+0', ['etcd'], { etcdBundle: 'no-final-newline' })],
  },
  {
    name: 'a key that was just made is believed to fit its certificate',
    row: 'H10',
    edits: [
      edit('pkg/bundle/material.ts', '  checkFits(fresh, at);\n', ''),
      edit(LINT_ROTATION, 'lintCa(change.new,', 'lintCa({ certificate: change.new.certificate },'),
    ],
    scenarios: [flawed('wrong-key')],
  },
  {
    name: 'a new CA may have the serial number of the old one',
    row: 'H11',
    edits: [edit(LINT_ROTATION, 'ca.certificate.serial === other.certificate.serial', 'false')],
    scenarios: [flawed('same-serial')],
  },
  {
    name: 'a serial number of eight bits will do',
    row: 'H11',
    edits: [edit(LINT_ROTATION, 'length >= 8', 'length >= 1')],
    scenarios: [flawed('short-serial')],
  },
  {
    name: 'keys are made for ever, since each refused CA is another failure',
    row: 'H11 L5',
    edits: [edit('internal/engine/failures.ts', "message.replace(FINGERPRINT_OR_TIME, '')", 'message')],
    scenarios: [brisk('1+0', ['talos'], { keySource: { target: 'talos', flaw: 'same-serial' }, expect: 'blocked' })],
  },
  {
    name: 'every stage is rendered from the configuration that was read first, with the names of then',
    row: 'H12',
    edits: [
      edit(
        'internal/engine/reconcile.ts',
        'render: options.render ?? renderStage,',
        'render: ((first) => (config, changes, stage, how) => renderStage((first[how.where] ??= config), changes, stage, how))({}),',
      ),
    ],
    scenarios: [brisk('1+0', ['talos'], { happenings: [{ at: 5_000, what: 'add-name', machine: 'cp1' }] })],
  },
  {
    name: 'any well-formed record is taken for the one that the rotation began with',
    row: 'I1',
    edits: [edit('internal/rotation/gates/record-is-kept.ts', 'if (found === expected)', 'if (found !== undefined)')],
    scenarios: [brisk('1+0', ['talos'], { happenings: [{ at: 5_000, what: 'swap-record', forMs: 60_000 }] })],
  },
  {
    name: 'an operation of the same name is taken for the one that wrote the record',
    row: 'I7',
    edits: [edit('internal/engine/material.ts', 'record?.operation ?? metadata.uid', 'metadata.uid')],
    scenarios: [10_000, 20_000, 30_000].map((at) =>
      brisk('3+0', ['etcd'], { happenings: [{ at, what: 'begin-anew' }] }),
    ),
  },
  {
    name: 'a record that lies there already is adopted, whatever CA it replaces',
    row: 'I8',
    edits: [edit('pkg/bundle/rotation-record.ts', 'if (held.certificate.fingerprint !== replaces)', 'if (false)')],
    scenarios: [brisk('1+0', ['talos'], { foreignRecordMs: 120_000 })],
  },
  {
    name: 'a rotation that is complete stands in the way of the next',
    row: 'I11',
    edits: [edit('internal/engine/observe/observe.ts', " && each.status.phase !== 'Completed'", '')],
    scenarios: [brisk('1+0', ['talos'], { earlier: [1] })],
  },
  {
    name: 'a target for which no key could be made is left out',
    row: 'L6f',
    edits: [
      edit(ACT_STORE, 'await actor.newCa(target, now);', 'await actor.newCa(target, now).catch(() => undefined);'),
    ],
    scenarios: [flawed('fails')],
  },
  {
    name: 'a record that the store refuses as too large counts as written',
    row: 'D7',
    edits: [edit(ACT_STORE, 'store.writeRecord(record);', 'store.writeRecord(record).catch(() => undefined);')],
    scenarios: [brisk('1+0', ['talos', 'etcd'], { recordLimitBytes: 2_048, expect: 'blocked' })],
  },
];
