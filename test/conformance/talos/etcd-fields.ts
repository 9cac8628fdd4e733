import { describe, expect, it } from 'vitest';
import { Secret } from '../../../pkg/pki/index.ts';
import type { TalosMachine } from '../../../pkg/talos/index.ts';
import { acceptsTcp } from '../../support/tcp.ts';
import { editDocuments } from './documents.ts';
import { seeRow } from './rows.ts';
import { change, PATIENT, until } from './subject.ts';
import type { Subject } from './target.ts';

/** The port for etcd's `listen-metrics-urls`. An open port shows from outside that the argument has taken effect. */
const METRICS_PORT = 2_381;
const METRICS_URL = `http://0.0.0.0:${METRICS_PORT}`;
const ETCD_SPEC = ['EtcdConfig', 'EtcdSpec'];

/**
 * Tests changes to etcd fields other than the CA, before the reboot that activates them. Leaves an argument in the
 * config for `etcdFieldsAfterReboot`.
 */
export function etcdFieldsConformance(subject: () => Subject): void {
  describe('etcd config fields other than the CA', PATIENT, () => {
    it.each([
      ['its image', ['image'], 'registry.k8s.io/etcd:3.7.2'],
      ['its advertised subnets', ['advertisedSubnets'], ['0.0.0.0/0']],
      ['its arguments', ['extraArgs'], { 'snapshot-count': '20000' }],
    ])('changing %s updates only the etcd spec, and no certificate', async (_name, path, value) => {
      await seeRow(subject().first, {
        edit: ({ main }) => main.setIn(['cluster', 'etcd', ...path], main.createNode(value)),
        moves: ETCD_SPEC,
      });
    });

    it('a new etcd argument that is applied without a reboot has no effect on the running etcd', async () => {
      const { first } = subject();

      await change(first, (config) =>
        editDocuments(config, ({ main }) => {
          main.setIn(['cluster', 'etcd', 'extraArgs'], main.createNode({ 'listen-metrics-urls': METRICS_URL }));
        }),
      );

      expect(await listens(first, METRICS_PORT)).toBe(false);
    });
  });
}

/** Tests the effect of the reboot that follows `etcdFieldsConformance`, and removes the argument from the config. */
export function etcdFieldsAfterReboot(subject: () => Subject): void {
  describe('etcd arguments that a reboot has activated', PATIENT, () => {
    it('are in effect until the next reboot, even if they are removed from the config', async () => {
      const { first } = subject();
      await until(`etcd listens on ${METRICS_PORT}`, 120_000, () => listens(first, METRICS_PORT));
      const { config } = await first.configuration('active');
      const without = editDocuments(config.expose(), ({ main }) => main.deleteIn(['cluster', 'etcd', 'extraArgs']));

      await first.apply({ config: Secret.of('machine-config', without), mode: 'NO_REBOOT' });

      expect(await listens(first, METRICS_PORT)).toBe(true);
    });
  });
}

/** Whether this port of the node accepts TCP connections. */
function listens(machine: TalosMachine, port: number): Promise<boolean> {
  return acceptsTcp({ host: machine.address, port, timeout: 5_000 });
}
