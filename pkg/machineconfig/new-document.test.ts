import { beforeAll, describe, expect, it } from 'vitest';
import {
  aMachineConfig,
  type ClusterMaterial,
  changesBetween,
  someMaterial,
} from '../../test/builders/machine-config.ts';
import { aPlainWorker } from '../../test/builders/plain-worker.ts';
import { type Change, renderStage, stageOf, type Target } from './index.ts';
import { MOVED_COMMENT } from './new-document.ts';

const TALOS = { talosVersion: 'v1.14.1' };

let before: ClusterMaterial;
let changes: readonly Change[];

beforeAll(async () => {
  before = await someMaterial('key2');
  changes = changesBetween(before, await someMaterial('key3'));
});

const change = (target: Target) => changes.filter((each) => each.target === target);
const accepting = (config: string, target: Target) => renderStage(config, change(target), 'Accepting', TALOS);
const kinds = (config: string) =>
  config.split(/^---\r?\n/m).map((document) => /^kind: (\S+)/m.exec(document)?.[1] ?? 'old');

const MOVING = ['etcd-encryption', 'service-account'] as const;
const IN_ORDER = ['old', 'HostnameConfig', 'KubeEtcdEncryptionConfig', 'KubeServiceAccountConfig'];

describe('moving a key from a legacy v1alpha1 field into its own config document during a rotation', () => {
  it('orders the new documents as Talos does, whether the encryption key or the service-account key moves first', () => {
    const config = aMachineConfig({ material: before });
    const atOnce = renderStage(config, changes, 'Accepting', TALOS);
    const rest = changes.filter(({ target }) => !MOVING.some((each) => each === target));
    const oneByOne = MOVING.toReversed().reduce(accepting, renderStage(config, rest, 'Accepting', TALOS));

    expect(kinds(atOnce)).toEqual(IN_ORDER);
    expect(oneByOne).toBe(atOnce);
    expect(MOVING.reduce(accepting, renderStage(config, rest, 'Accepting', TALOS))).toBe(atOnce);
  });

  it('is undone in the Dropping stage, which removes the added KubeServiceAccountConfig', () => {
    const target = 'service-account';
    const config = aMachineConfig({ material: before });
    const moved = accepting(config, target);
    const issuing = renderStage(moved, change(target), 'Issuing', TALOS);
    expect(kinds(issuing)).toHaveLength(kinds(config).length + 1);

    const dropped = renderStage(issuing, change(target), 'Dropping', TALOS);

    expect(kinds(dropped)).toEqual(kinds(config));
    expect(dropped.split('\n').sort()).toEqual(
      renderStage(config, change(target), 'Dropping', TALOS).split('\n').sort(),
    );
  });

  it('is not undone in the Dropping stage if the user has changed issuerURL in the added KubeServiceAccountConfig', () => {
    const moved = accepting(aMachineConfig({ material: before }), 'service-account');

    const dropped = renderStage(
      moved.replace(/issuerURL: .*/, 'issuerURL: https://oidc.test'),
      change('service-account'),
      'Dropping',
      TALOS,
    );

    expect(dropped).toContain('issuerURL: https://oidc.test');
  });

  it('starts the new document on its own line, with the line endings of the config', () => {
    for (const eol of ['\n', '\r\n'] as const) {
      const config = aMachineConfig({ material: before, style: { eol, hasLastNewline: false } });
      const rendered = accepting(config, 'service-account');

      expect(kinds(rendered)).toEqual(['old', 'HostnameConfig', 'KubeServiceAccountConfig']);
      expect(rendered).toContain(
        `${eol}---${eol}apiVersion: v1alpha1${eol}kind: KubeServiceAccountConfig${eol}${MOVED_COMMENT}${eol}issuer:${eol}`,
      );
      expect(rendered.endsWith(eol)).toBe(true);
    }
  });

  it('leaves a missing newline at the end of the file missing if the new document is not the last one', () => {
    const moved = accepting(aMachineConfig({ material: before }), 'service-account').split(/^---\n/m);
    const turned = [moved.pop() ?? '', ...moved.slice(1), moved[0] ?? '']
      .map((each) => `---\n${each}`)
      .join('')
      .trimEnd();
    expect(kinds(turned).slice(1)).toEqual(['KubeServiceAccountConfig', 'HostnameConfig', 'old']);

    const rendered = accepting(turned, 'etcd-encryption');

    expect(kinds(rendered).slice(1)).toEqual([
      'KubeEtcdEncryptionConfig',
      'KubeServiceAccountConfig',
      'HostnameConfig',
      'old',
    ]);
    expect(rendered).not.toMatch(/\n$/);
  });

  it('can insert the new document at the top of a config that does not start with ---', () => {
    const moved = accepting(aMachineConfig({ material: before }), 'service-account').split(/^---\n/m);
    const last = moved.pop() ?? '';
    const turned = [last, ...moved].join('---\n');
    expect(kinds(turned)).toEqual(['KubeServiceAccountConfig', 'old', 'HostnameConfig']);

    const rendered = accepting(turned, 'etcd-encryption');

    expect(rendered.startsWith('apiVersion: v1alpha1\nkind: KubeEtcdEncryptionConfig\n')).toBe(true);
    expect(kinds(rendered)).toEqual(['KubeEtcdEncryptionConfig', 'KubeServiceAccountConfig', 'old', 'HostnameConfig']);
    for (const target of ['etcd-encryption', 'service-account'] as const) {
      const [one] = change(target);
      expect(one && stageOf(rendered, one)).toBe('Accepting');
    }
  });
});

describe('rendering a rotation stage into a config that has no final newline', () => {
  const bare = (config: string) => config.replace(/\n$/, '');

  it('adds the final newline if the edit is in a typed document at the end of the config', () => {
    const config = aMachineConfig({ material: before, shape: 'typed' }).split(/^---\n/m);
    const account = config.findIndex((document) => document.includes('kind: KubeServiceAccountConfig'));
    const last = [...config.toSpliced(account, 1), config[account] ?? ''].join('---\n');

    expect(accepting(bare(last), 'service-account')).toBe(accepting(last, 'service-account'));
  });

  it('returns the config unchanged if it is already at that stage', () => {
    const config = bare(accepting(aMachineConfig({ material: before }), 'talos'));

    expect(accepting(config, 'talos')).toBe(config);
  });

  it('does not add the final newline if the edit is in a v1alpha1 document at the end of the config', () => {
    const config = aPlainWorker(before).split('cluster:\n').toReversed().join('cluster:\n');
    const turned = bare(`cluster:\n${config.replace('cluster:\n', '')}`);
    expect(turned.indexOf('machine:')).toBeGreaterThan(turned.indexOf('cluster:'));

    const rendered = accepting(turned, 'talos');

    expect(rendered.startsWith(turned)).toBe(true);
    expect(rendered).not.toMatch(/\n$/);
  });
});
