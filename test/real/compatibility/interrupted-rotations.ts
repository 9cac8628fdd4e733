import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { caOf } from '../../../pkg/bundle/index.ts';
import { bundleIn, expectNothingLeft } from '../../e2e/end-state.ts';
import { startIchor, untilAudit } from '../../e2e/ichor-process.ts';
import type { RELEASES } from '../../support/released-ichor.ts';
import { aLab, CURRENT, SLOWER_RESTARTS } from './released-lab.ts';

type Release = (typeof RELEASES)[number];

const ROTATE = 'cluster rotate-ca --all --yes --settle 1s --previous-bundle remove';
const ROTATE_KEYS = 'cluster rotate-key --all --yes --settle 1s --restart-workloads';
const ROTATE_ALL = 'cluster rotate --all --compromised --yes --follow --settle 1s';

/** The points at which an older Ichor release is killed: a stage, and the action that it has just finished. */
const STOPS = {
  cas: [
    ['Pending', 'write-record'],
    ['Accepting', 'reboot'],
    ['AwaitingCredentials', 'none: it stops at the hand-off'],
    ['Issuing', 'apply-config'],
    ['Dropping', 'cordon'],
    ['Finalizing', 'replace-bundle'],
  ],
  keys: [
    ['Pending', 'write-key-record'],
    ['Accepting', 'apply-keys'],
    ['Issuing', 'apply-keys'],
    ['Rewriting', 'rewrite-objects'],
    ['Dropping', 'apply-keys'],
    ['Finalizing', 'apply-keys'],
  ],
  all: [['Accepting'], ['Dropping']],
};

type Rotation = keyof typeof STOPS;

/**
 * The rotations during which each release is killed. From ef8b4d6 on, a rotation of all secrets is enough, because it
 * writes every kind of rotation record.
 */
const INTERRUPTED: Record<Release, Rotation[]> = {
  fa625ab: ['cas'],
  '049db94': ['cas', 'keys'],
  ef8b4d6: ['all'],
  '6e3ba07f': ['all'],
  '746c4618': ['all'],
  '81c49665': ['all'],
  eb35aefc: ['all'],
  '1b907d97': ['all'],
  ecaa2f9f: ['all'],
  '9e5bbeb2': ['all'],
  e8d73b15: ['all'],
  '0415cc5f': ['all'],
  '9b27621d': ['all'],
  e077bdcd: ['all'],
  a96cfd8b: ['all'],
  '88ad189d': ['all'],
  '5c4021a4': ['all'],
  '01578646': ['all'],
  c3189613: ['all'],
};

/**
 * The cases that `npm run test:real` runs, one for each format of rotation record: the oldest for CAs, the oldest for
 * keys, and the newest for both.
 */
const SAMPLE = ['fa625ab cas Accepting', '049db94 keys Rewriting', 'c3189613 all Dropping'];

export type Tier = 'real' | 'nightly';

interface Stop {
  readonly rotation: Rotation;
  readonly stage: string;
  readonly effect: string | undefined;
}

/** Returns the points at which a test tier kills this release. */
export function stopsOf(commit: Release, tier: Tier): Stop[] {
  return INTERRUPTED[commit]
    .flatMap((rotation) => STOPS[rotation].map(([stage = '', effect]) => ({ rotation, stage, effect })))
    .filter(({ rotation, stage }) => SAMPLE.includes(`${commit} ${rotation} ${stage}`) === (tier === 'real'));
}

/** Kills a released program in mid-rotation, and lets the current one finish. */
export function interruptedRotations(stops: readonly Stop[], released: () => string): void {
  const casesOf = (rotation: Rotation) =>
    stops.filter((stop) => stop.rotation === rotation).map(({ stage, effect }) => [stage, effect]);

  it.concurrent.each(casesOf('cas'))(
    'completes, with the same keys, a rotation that an older release left in %s',
    async (stage, effect) => {
      await using lab = await aLab();
      const { directory } = lab;
      const follow = stage === 'AwaitingCredentials' ? [] : ['--follow'];
      const old = startIchor([...ROTATE.split(' '), '--dir', directory, ...follow], {
        home: directory,
        program: released(),
      });
      await untilAudit(
        directory,
        old,
        0,
        (each) => each.stage === stage && each.effect === effect && each.phase === 'after',
      );
      old.kill9();
      expect(await old.ended, old.output()).toBe(follow.length === 0 ? 5 : 137);
      const stopped = (await lab.ask(released(), 'operation get')).json;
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

  it.concurrent.each(casesOf('keys'))(
    'completes a key rotation that an older release left in %s, with the same keys',
    async (stage, effect) => {
      await using lab = await aLab(...SLOWER_RESTARTS);
      const { directory } = lab;
      const old = startIchor([...ROTATE_KEYS.split(' '), '--dir', directory], { home: directory, program: released() });
      await untilAudit(
        directory,
        old,
        0,
        (each) => each.stage === stage && each.effect === effect && each.phase === 'after',
      );
      old.kill9();
      expect(await old.ended, old.output()).toBe(137);
      const stopped = (await lab.ask(released(), 'operation get')).json;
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

  it.concurrent.each(casesOf('all'))(
    'completes a rotation of all nine secrets that an older release left in %s',
    async (stage) => {
      await using lab = await aLab();
      const { directory } = lab;
      const old = startIchor([...ROTATE_ALL.split(' '), '--dir', directory], { home: directory, program: released() });
      await untilAudit(directory, old, 0, (each) => each.stage === stage && each.effect?.startsWith('apply-') === true);
      old.kill9();
      expect(await old.ended, old.output()).toBe(137);
      const stopped = (await lab.ask(released(), 'operation get')).json;
      const record = readFileSync(join(directory, 'rotation.yaml'), 'utf8');

      const { code, json, stderr } = await lab.ask(CURRENT, ROTATE_ALL);

      expect(code, stderr).toBe(0);
      expect(json.operation).toMatchObject({ metadata: { uid: stopped.metadata.uid }, status: { phase: 'Completed' } });
      expect(record).toContain(btoa((await bundleIn(directory)).talos.certificate.pem));
      expect((await lab.ask(CURRENT, 'cluster status --check')).code).toBe(0);
    },
    900_000,
  );
}
