import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { differingTargets, openBundle } from '../../../pkg/bundle/index.ts';
import { aCa } from '../../builders/certificates.ts';
import { aNewBundle, bundleText } from '../../builders/own-bundle.ts';
import { aCluster, exited, mint } from '../sample/cli-cluster.ts';

const OLD = mint.bundle().bundle;
// The new bundle keeps the Talos and Kubernetes CAs, because the simulator cannot verify a hand-off.
// test/integration/lab rotates those two.
const NEXT = {
  ...(await aNewBundle()),
  talos: OLD.talos,
  kubernetes: OLD.kubernetes,
  etcd: mint.ca('etcd', 1),
  aggregator: mint.ca('kubernetes-aggregator', 1),
};
const TO = 'cluster rotate --to next.yaml --yes --follow --settle 1s';

async function withSource(bundle, more = {}) {
  const cluster = await aCluster(1, more);
  const write = (next) => writeFileSync(join(cluster.path, 'next.yaml'), bundleText(next));
  write(bundle);
  return {
    ...cluster,
    write,
    held: async () => (await openBundle(Buffer.from(cluster.read('secrets.yaml')), { path: 'secrets.yaml' })).bundle,
    files: () => readdirSync(cluster.path, { recursive: true }),
    async refusal(line) {
      const run = await cluster.ichor(line);
      exited(run, 'refused');
      return run.stderr;
    },
  };
}

describe('ichor cluster rotate --to', () => {
  it('lists the secrets that a run with --only left out, and rotates them to the given bundle in a second run', async () => {
    const cluster = await withSource(NEXT, { workers: 1 });
    const left = /matches neither its old bundle nor next.yaml yet.* rotated etcd, .*cluster-identity/;

    const first = exited(await cluster.ichor(`${TO} --only talos-token`));
    for (const part of first.split(/^Operation .* completed/m)) expect(part).toMatch(left);
    expect(exited(await cluster.ichor('cluster status --metrics-file expiry.prom'))).toMatch(left);
    expect(cluster.read('expiry.prom')).toMatch(
      /^ichor_cluster_admin_credential_expiry_\w+\{.*credential="talosconfig"\} \d+$/m,
    );
    const summary = exited(await cluster.ichor(TO));

    expect(differingTargets(await cluster.held(), NEXT)).toEqual([]);
    expect(summary).toMatch(/Only Ichor holds retired-backup-keys.yaml, retired-keys.yaml/);
    expect(summary).toMatch(/next\.yaml has the new keys in plain text/);
    expect(summary).not.toMatch(/Use next\.yaml|neither|Now stale.*next\.yaml/);
    expect(exited(await cluster.ichor('cluster status --check --expiry-days 0'))).not.toContain('neither');
    expect(cluster.files().filter((name) => /source-|partial/.test(name))).toEqual([]);
    expect(cluster.read('next.yaml')).toBe(bundleText(NEXT));
    expect(exited(await cluster.ichor(TO))).toContain('Nothing to rotate');

    for (const target of differingTargets(OLD, NEXT)) {
      cluster.write(OLD);
      expect(await cluster.refusal(`${TO} --only ${target}`)).toContain('has used this secret before');
    }
  });

  it('resumes from its stored copy of the given bundle, and refuses a different bundle', async () => {
    const next = { ...OLD, aggregator: NEXT.aggregator, trustdToken: NEXT.trustdToken };
    const cluster = await withSource(next);
    await cluster.interrupted(`${TO} --all`, () => true);

    cluster.write({ ...next, aggregator: mint.ca('kubernetes-aggregator', 2) });
    expect(await cluster.refusal(TO)).toContain('already rotating to next.yaml as it was at the start');
    rmSync(join(cluster.path, 'next.yaml'));
    exited(await cluster.ichor('cluster rotate --to other.yaml --yes'), 'directory');
    exited(await cluster.ichor(`${TO} --all`));

    expect(differingTargets(await cluster.held(), next)).toEqual([]);
  });

  it('accepts the bundle of an aborted rotation for a second attempt', async () => {
    const next = { ...OLD, aggregator: NEXT.aggregator };
    const cluster = await withSource(next);
    await cluster.interrupted(TO, () => true);
    exited(await cluster.ichor('operation abort --yes'));
    expect(cluster.files().filter((name) => /source-|partial/.test(name))).toEqual([]);

    exited(await cluster.ichor(TO));

    expect(differingTargets(await cluster.held(), next)).toEqual([]);
    exited(await cluster.ichor('cluster status --check --expiry-days 0'));
  });

  it('refuses a bundle that contains a leaked secret, both during the leak response and afterwards', async () => {
    const whole = await withSource(NEXT);
    expect(await whole.refusal(`${TO} --compromised`)).toContain('next.yaml: certs.os.crt: has leaked');
    expect(await whole.refusal(`${TO} --compromised --only etcd`)).toContain('next.yaml: certs.os.crt: has leaked');

    const cluster = await withSource(NEXT);
    exited(await cluster.ichor(`${TO} --compromised --only talos-token`));
    exited(await cluster.ichor(`${TO} --compromised --only bootstrap-token,cluster-identity`));

    cluster.write({ ...NEXT, trustdToken: OLD.trustdToken });
    expect(await cluster.refusal(TO)).toContain('next.yaml: trustdinfo.token: has leaked');
  });

  it.each([
    [/certs.os.crt: is not valid before .* the clock of cp1/, { now: mint.startsAt + 120_000 }, {}],
    [
      /certs.os.crt: has an ecdsa-p256 key, which needs Talos 1.10.3/,
      { algorithm: 'ecdsa-p256' },
      { talosVersion: '1.9.5', shape: 'legacy' },
    ],
  ])('refuses an unusable bundle and changes nothing: %s', async (message, options, world) => {
    const cluster = await withSource({ ...OLD, talos: await aCa('talos', { now: mint.startsAt, ...options }) }, world);

    expect(await cluster.refusal(TO)).toMatch(message);
    expect(cluster.files().filter((name) => /source-|rotation|operations\/./.test(name))).toEqual([]);
  });
});
