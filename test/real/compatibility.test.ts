import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CA_TARGETS, TARGETS } from '../../api/v1alpha1/index.ts';
import { caOf, differingTargets } from '../../pkg/bundle/index.ts';
import { aNewBundle, bundleText } from '../builders/own-bundle.ts';
import { bundleIn, expectNothingLeft } from '../e2e/end-state.ts';
import { buildIchor, startIchor, untilAudit } from '../e2e/ichor-process.ts';
import { apiAnswers } from '../support/api-answers.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { checkOutRelease, RELEASES } from '../support/released-ichor.ts';
import { output, run } from '../support/run.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const CURRENT = await buildIchor();
const ROTATE = 'cluster rotate-ca --all --yes --settle 1s --previous-bundle remove';

const CA_STOPS = [
  ['Pending', 'write-record'],
  ['Accepting', 'reboot'],
  ['AwaitingCredentials', 'none: it stops at the hand-off'],
  ['Issuing', 'apply-config'],
  ['Dropping', 'cordon'],
  ['Finalizing', 'replace-bundle'],
];

const ROTATE_KEYS = 'cluster rotate-key --all --yes --settle 1s --restart-workloads';
const KEY_STOPS = [
  ['Pending', 'write-key-record'],
  ['Accepting', 'apply-keys'],
  ['Issuing', 'apply-keys'],
  ['Rewriting', 'rewrite-objects'],
  ['Dropping', 'apply-keys'],
  ['Finalizing', 'apply-keys'],
];

const ROTATE_ALL = 'cluster rotate --all --compromised --yes --follow --settle 1s';

/** The commands that each release added, in an order in which they can run. Each exits with 0 unless it names a code. */
const COMMANDS_SINCE = {
  fa625ab: [],
  '049db94': [
    'cluster rotate-key --all --dry-run',
    ['cluster rotate-key', 3],
    ['cluster rotate-key --key nothing', 2],
    'config apply --dry-run',
    'config apply --yes',
    'etcd backup now',
    'etcd backup list',
    'cluster rotate-key --key service-account --yes --settle 1s --restart-workloads',
    'cluster rotate-key --key service-account --if-older-than 1h',
    'cluster credentials',
    'cluster status --check',
    'operation get',
    'operation explain',
  ],
  ef8b4d6: [
    'cluster rotate --all --compromised --dry-run',
    'cluster rotate --all --exclude-node nobody --dry-run',
    ['cluster rotate', 2],
    ['cluster rotate --all', 3],
    'cluster access',
    'cluster clients',
    'etcd reencrypt --dry-run',
    'cluster rotate --only talos-token --compromised --yes',
    'operation list',
  ],
  '6e3ba07f': [['cluster rotate --to missing.yaml --dry-run', 6], 'cluster status --metrics-file ../status.prom'],
};

/** Prints everything in a source tree that programs can depend on, one item a line. */
const PRINT_INTERFACE = `
  const { COMMANDS } = await import('./internal/cli/commands/index.ts');
  const aliased = COMMANDS.flatMap((each) => (each.alias ? { ...each, path: each.path.with(-1, each.alias) } : []));
  for (const { path, options } of [...COMMANDS, ...aliased]) {
    console.log(...path);
    for (const { flags, choices = [] } of options)
      for (const flag of flags.match(/(?<![\\w<[-])-[\\w-]+/g))
        for (const choice of ['', ...choices]) console.log(...path, flag, choice);
  }
  const { EXIT_CODES } = await import('./internal/cli/exit-codes.ts');
  for (const [name, { code }] of Object.entries(EXIT_CODES)) console.log('exit', name, code);
  const { REASONS } = await import('./api/v1alpha1/index.ts');
  for (const reason in REASONS) console.log('reason', reason);
  const { default: manifest } = await import('./package.json', { with: { type: 'json' } });
  for (const script in manifest.scripts) console.log('npm run', script);
`;

async function interfaceOf(cwd: string) {
  const printed = await output(process.execPath, ['--input-type=module', '--eval', PRINT_INTERFACE], { cwd });
  // Read from the text, so that exported types count too.
  const exported = globSync('{api,pkg}/*/index.ts', { cwd }).flatMap((file) =>
    [...readFileSync(join(cwd, file), 'utf8').matchAll(/(\w+)\s*(?:,\n|, | \})/g)]
      .filter(({ input, index }) => input.lastIndexOf('{', index) > input.lastIndexOf('}', index))
      .map(([, name]) => `${file} ${name}`),
  );
  return [...printed.split('\n'), ...exported];
}

/** Every field of a JSON value with its type, such as `.status.stage: string`. */
function fieldsOf(value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldsOf(item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [`${path}: ${typeof value}`];
  return Object.entries(value).flatMap(([key, item]) => fieldsOf(item, `${path}.${key}`));
}

const missingFrom = (now: string[], before: string[]) => [...new Set(before)].filter((item) => !now.includes(item));

async function aLab() {
  const home = await folderOf({});
  const directory = join(home.path, 'lab');
  const env = { HOME: home.path, KUBECONFIG: undefined, TALOSCONFIG: undefined };
  const size = ['--control-planes', '1', '--workers', '1', '--boot-seconds', '0.5'];
  await output(process.execPath, [CURRENT, 'lab', 'up', directory, ...size], { env });
  return {
    directory,
    async ask(program: string, line: string) {
      const args = [program, ...line.split(' '), '--output', 'json'];
      const { code, stdout, stderr } = await run(process.execPath, args, { env, cwd: directory });
      return { code, stderr, json: stdout === '' ? {} : JSON.parse(stdout) };
    },
    async [Symbol.asyncDispose]() {
      await output(process.execPath, [CURRENT, 'lab', 'down', directory], { env });
      await home[Symbol.asyncDispose]();
    },
  };
}

for (const commit of RELEASES)
  describeReal(`compatibility with the release ${commit}`, { programs: ['git', 'tar'] }, () => releaseSuite(commit));

function releaseSuite(commit: (typeof RELEASES)[number]) {
  let release: Awaited<ReturnType<typeof checkOutRelease>>;
  let released: string;

  beforeAll(async () => {
    release = await checkOutRelease(commit);
    released = join(release.path, 'dist', 'ichor.js');
  });

  afterAll(() => release?.[Symbol.asyncDispose]());

  it('keeps every command, flag, exit code, reason, npm script and export', async () => {
    const before = await interfaceOf(release.path);

    expect(before).toEqual(
      expect.arrayContaining(['cluster rotate-ca -o json', 'exit handoff 5', 'pkg/pki/index.ts Secret']),
    );
    expect(missingFrom(await interfaceOf(ROOT), before)).toEqual([]);
  });

  // From ef8b4d6 on, one combined rotation covers the records of every family.
  it.concurrent.each(RELEASES.indexOf(commit) >= RELEASES.indexOf('ef8b4d6') ? [] : CA_STOPS)(
    'completes a rotation that the release left in %s, with the same keys',
    async (stage, effect) => {
      await using lab = await aLab();
      const { directory } = lab;
      const follow = stage === 'AwaitingCredentials' ? [] : ['--follow'];
      const old = startIchor([...ROTATE.split(' '), '--dir', directory, ...follow], {
        home: directory,
        program: released,
      });
      await untilAudit(
        directory,
        old,
        0,
        (each) => each.stage === stage && each.effect === effect && each.phase === 'after',
      );
      old.kill9();
      expect(await old.ended, old.output()).toBe(follow.length === 0 ? 5 : 137);
      const stopped = (await lab.ask(released, 'operation get')).json;
      const record = readFileSync(join(directory, 'rotation.yaml'), 'utf8');

      const { code, json, stderr } = await lab.ask(CURRENT, `${ROTATE} --follow`);

      expect(code, stderr).toBe(0);
      expect(json.operation).toMatchObject({ metadata: { uid: stopped.metadata.uid }, status: { phase: 'Completed' } });
      const bundle = await bundleIn(directory);
      const recorded = CA_TARGETS.filter((target) => record.includes(btoa(caOf(bundle, target).certificate.pem)));
      expect(recorded).toEqual(CA_TARGETS);
      expectNothingLeft(directory);
    },
    900_000,
  );

  it.concurrent.each(commit === '049db94' ? KEY_STOPS : [])(
    'completes a key rotation that the release left in %s, with the same keys',
    async (stage, effect) => {
      await using lab = await aLab();
      const { directory } = lab;
      const old = startIchor([...ROTATE_KEYS.split(' '), '--dir', directory], { home: directory, program: released });
      await untilAudit(
        directory,
        old,
        0,
        (each) => each.stage === stage && each.effect === effect && each.phase === 'after',
      );
      old.kill9();
      expect(await old.ended, old.output()).toBe(137);
      const stopped = (await lab.ask(released, 'operation get')).json;
      const record = readFileSync(join(directory, 'keyrotation.yaml'), 'utf8');

      const { code, json, stderr } = await lab.ask(CURRENT, ROTATE_KEYS);

      expect(code, stderr).toBe(0);
      expect(json.operation).toMatchObject({ metadata: { uid: stopped.metadata.uid }, status: { phase: 'Completed' } });
      const { secretboxEncryptionSecret, serviceAccount } = await bundleIn(directory);
      const recorded = [secretboxEncryptionSecret.expose(), btoa(serviceAccount.privateKey.expose())];
      expect(recorded.map((value) => record.includes(value))).toEqual([true, true]);
      expect((await lab.ask(CURRENT, 'cluster status --check')).code).toBe(0);
    },
    900_000,
  );

  it.concurrent.each(commit === 'ef8b4d6' ? ['Accepting', 'Dropping'] : [])(
    'completes a rotation of all nine secrets that the release left in %s',
    async (stage) => {
      await using lab = await aLab();
      const { directory } = lab;
      const old = startIchor([...ROTATE_ALL.split(' '), '--dir', directory], { home: directory, program: released });
      await untilAudit(directory, old, 0, (each) => each.stage === stage && each.effect?.startsWith('apply-') === true);
      old.kill9();
      expect(await old.ended, old.output()).toBe(137);
      const stopped = (await lab.ask(released, 'operation get')).json;
      const record = readFileSync(join(directory, 'rotation.yaml'), 'utf8');

      const { code, json, stderr } = await lab.ask(CURRENT, ROTATE_ALL);

      expect(code, stderr).toBe(0);
      expect(json.operation).toMatchObject({ metadata: { uid: stopped.metadata.uid }, status: { phase: 'Completed' } });
      expect(record).toContain(btoa((await bundleIn(directory)).talos.certificate.pem));
      expect((await lab.ask(CURRENT, 'cluster status --check')).code).toBe(0);
    },
    900_000,
  );

  it.concurrent.each(commit === '6e3ba07f' ? [commit] : [])(
    'continues a split response to a leak from the documents of %s',
    async () => {
      await using lab = await aLab();
      const { directory } = lab;
      const [source, next] = [join(directory, '../next.yaml'), await aNewBundle()];
      writeFileSync(source, bundleText(next), { mode: 0o600 });
      const rotate = (only: string) =>
        `cluster rotate --only ${only} --compromised --to ${source} --yes --follow --settle 1s`;
      const first = await lab.ask(released, rotate('talos'));
      expect(first.code, first.stderr).toBe(0);
      const { findings } = (await lab.ask(CURRENT, 'cluster status')).json;
      expect(findings.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['Exposed', 'Unfinished']));
      const old = startIchor([...rotate('talos-token').split(' '), '--dir', directory], {
        home: directory,
        program: released,
      });
      await untilAudit(
        directory,
        old,
        0,
        (each) => each.operation !== first.json.operation.metadata.name && each.effect?.startsWith('apply-') === true,
      );
      old.kill9();
      expect(await old.ended, old.output()).toBe(137);
      expect(readdirSync(join(directory, 'documents')).sort().join()).toMatch(
        /confirmed-nodes.*leaked-secrets.*partial-rotation.*source-/,
      );

      const { code, stderr } = await lab.ask(CURRENT, rotate('talos-token'));

      expect(code, stderr).toBe(0);
      const differing = differingTargets(await bundleIn(directory), next);
      expect(differing).toEqual(TARGETS.filter((target) => !target.startsWith('talos')));
    },
    900_000,
  );

  it.concurrent.each(commit === '6e3ba07f' ? [commit] : [])(
    'replaces a lost rotation that %s imported',
    async () => {
      await using lab = await aLab();
      const { directory } = lab;
      const rotate = 'cluster rotate --only kubernetes-aggregator --yes --follow --settle 1s';
      const old = startIchor([...rotate.split(' '), '--dir', directory], { home: directory, program: released });
      await untilAudit(directory, old, 0, (each) => each.effect === 'apply-config' && each.phase === 'after');
      old.kill9();
      expect(await old.ended, old.output()).toBe(137);
      const imported = await lab.ask(released, 'cluster import --dir ../new --talosconfig talosconfig');
      expect(imported.code, imported.stderr).toBe(0);
      expect(readdirSync(join(directory, '../new/documents'))).toContain('lost-rotation.yaml');
      const { findings } = (await lab.ask(CURRENT, 'cluster status --dir ../new')).json;
      expect(findings).toContainEqual(
        expect.objectContaining({ kind: 'Unfinished', targets: ['kubernetes-aggregator'] }),
      );

      const { code, stderr } = await lab.ask(CURRENT, `${rotate} --dir ../new`);

      expect(code, stderr).toBe(0);
      expect((await lab.ask(CURRENT, 'cluster status --check --dir ../new')).code).toBe(0);
    },
    900_000,
  );

  it.concurrent.each(commit === 'fa625ab' ? [] : [commit])(
    'answers the commands and routes of %s with the same exit codes and JSON fields',
    async () => {
      // A release cannot read what a later one has stored, so each has its own lab.
      await using theirs = await aLab();
      await using ours = await aLab();
      const differences = [];
      const commands = RELEASES.slice(0, RELEASES.indexOf(commit) + 1).flatMap((each) => COMMANDS_SINCE[each]);
      for (const command of commands) {
        const [line, code = 0] = [command].flat();
        const [before, now] = await Promise.all([theirs.ask(released, line), ours.ask(CURRENT, line)]);
        if (before.code !== code || now.code !== code)
          differences.push(`${line}: exit codes ${before.code} and ${now.code}: ${before.stderr}${now.stderr}`);
        differences.push(...missingFrom(fieldsOf(now.json), fieldsOf(before.json)).map((each) => `${line}: ${each}`));
      }

      const [before, now] = await Promise.all([
        apiAnswers(released, { directory: theirs.directory, commit }),
        apiAnswers(CURRENT, { directory: ours.directory, commit }),
      ]);
      expect([...differences, ...missingFrom(fieldsOf(now), fieldsOf(before))]).toEqual([]);
    },
    900_000,
  );

  it.concurrent('opens a finished directory, and answers with the same exit codes, JSON fields and metrics', async () => {
    await using lab = await aLab();
    const rotate = 'cluster rotate-ca --ca talos --yes --follow --settle 1s --metrics-file ../metrics.prom';
    const metrics = () => readFileSync(join(lab.directory, '../metrics.prom'), 'utf8').match(/^# TYPE .*/gm) ?? [];
    const first = await lab.ask(released, rotate);
    const firstMetrics = metrics();
    expect(first.code, first.stderr).toBe(0);

    for (const [line, code] of Object.entries({
      'cluster status': 0,
      'cluster rotate-ca --all --dry-run': 0,
      'operation list': 0,
      'operation get': 0,
      'operation explain': 0,
      'cluster rotate-ca --ca nothing': 2,
      'cluster rotate-ca': 3,
      'operation pause': 4,
      'cluster status --dir missing': 6,
      'operation get missing': 9,
    })) {
      const before = await lab.ask(released, line);
      const now = await lab.ask(CURRENT, line);
      expect([before.code, now.code], `${line}: ${now.stderr}`).toEqual([code, code]);
      expect(missingFrom(fieldsOf(now.json), fieldsOf(before.json)), line).toEqual([]);
    }
    expect((await lab.ask(CURRENT, 'operation get')).json).toMatchObject(first.json.operation);

    const second = await lab.ask(CURRENT, rotate);
    expect(second.code, second.stderr).toBe(0);
    expect(missingFrom(fieldsOf(second.json), fieldsOf(first.json))).toEqual([]);
    expect(firstMetrics).not.toEqual([]);
    expect(missingFrom(metrics(), firstMetrics)).toEqual([]);
  }, 900_000);
}
