import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aCluster, exited } from './cli-cluster.ts';

const SHARED = 'r3-0a1b2c3d';

/** A cluster directory whose encryption key has the name that a pair's policy gives it. */
async function aMember() {
  const cluster = await aCluster(1);
  exited(await cluster.ichor(`cluster rotate-key --yes --key-name ${SHARED}`));
  return { ...cluster, isMember: () => cluster.world.planes()[0].config.includes(SHARED) };
}

it("does not replace a pair's key from a directory, even without the encryption patch", async () => {
  const { ichor, isMember, path } = await aMember();

  for (const options of ['', ' --provider aesgcm', ' --key-name r4-0a1b2c3d']) {
    const refused = await ichor(`cluster rotate-key --yes${options}`);
    exited(refused, 'refused');
    expect(refused.stderr).toMatch(/Active\/Standby pair.*policy.*--key-name/s);
  }
  const { blocked } = JSON.parse(exited(await ichor('cluster rotate --all --dry-run -o json'), 'refused'));
  expect(blocked.possible).toHaveLength(8);
  rmSync(join(path, 'documents', 'encryption-patch.yaml'));
  exited(await ichor('cluster rotate-key --yes'), 'refused');
  exited(await ichor('cluster rotate --only talos-token --dry-run'));
  expect(isMember()).toBe(true);
});

it("moves from a pair's key to a KMS after the advised command", async () => {
  const { ichor, isMember } = await aMember();
  const toKms = 'cluster rotate-key --yes --kms vault=unix:///@vault';

  const refused = await ichor(toKms);
  exited(refused, 'refused');
  exited(await ichor(`${/ichor (cluster rotate-key .*key2)/.exec(refused.stderr)[1]} --yes`));

  expect(isMember()).toBe(false);
  expect(exited(await ichor(toKms))).toContain('kms:vault');
});

it.each(['--compromised', '--key-name key2'])("replaces a pair's key with %s", async (option) => {
  const { ichor, isMember } = await aMember();

  exited(await ichor(`cluster rotate --only etcd-encryption --yes ${option}`));

  expect(isMember()).toBe(false);
});

it("resumes a rotation of a pair's key without the option that began it", async () => {
  const { ichor, isMember } = await aMember();
  exited(await ichor('cluster rotate-key --yes --key-name key2 --await-approval'), 'handoff');

  exited(await ichor('cluster rotate-key --approve'));

  expect(isMember()).toBe(false);
});
