import { describe, expect, it } from 'vitest';
import { CA_TARGETS, type CaTarget } from '../../../../api/v1alpha1/index.ts';
import { pkiAt } from '../../../../test/builders/machine.ts';
import { anObservation } from '../../../../test/builders/rotation.ts';
import { material, NEW, OLD, print } from '../../../../test/builders/rotation-material.ts';
import { versionsSupported } from '../../gates/versions-supported.ts';
import type { PkiReading } from '../../observation.ts';
import { contextOf } from '../../tracks.ts';
import { TARGETS } from './index.ts';

/** The mismatch, if any, that verification reports for one target on a control plane at this stage. */
function prove(target: CaTarget, stage: 'Accepting' | 'Issuing' | 'Dropping', pki: Partial<PkiReading>) {
  const of = material([target])[target];
  if (of === undefined) throw new Error(`${target} has material`);
  return TARGETS[target].prove({
    pki: { ...pkiAt(stage, [target]), ...pki },
    role: 'controlplane',
    stage,
    material: of,
  });
}

describe("etcd's file of trusted CAs", () => {
  const other = print('eeee');

  it.each([
    ['Accepting', [OLD.etcd, other]],
    ['Accepting', [other, NEW.etcd]],
    ['Accepting', [NEW.etcd, OLD.etcd]],
    ['Accepting', [OLD.etcd, NEW.etcd, other]],
    ['Issuing', [OLD.etcd, NEW.etcd]],
    ['Dropping', [other]],
    ['Dropping', []],
  ] as const)('fails verification in %s with the wrong CAs or the wrong order: %j', (stage, etcdTrusted) => {
    expect(prove('etcd', stage, { etcdTrusted })).toMatch(/^etcd's trust file holds .*; expected .* in this order$/);
  });

  it.each(['Accepting', 'Issuing', 'Dropping'] as const)('passes verification in %s with the expected CAs', (stage) => {
    expect(prove('etcd', stage, {})).toBeUndefined();
  });

  it('is reported as holding nothing when it is empty', () => {
    expect(prove('etcd', 'Dropping', { etcdTrusted: [] })).toBe(
      "etcd's trust file holds nothing; expected cfcfcfcfcfcfcfcf in this order",
    );
  });
});

describe('the descriptor that defines how one CA is rotated and verified', () => {
  // A control plane in Issuing: both CAs are accepted, the new one issues.
  it.each([
    ['talos', [OLD.talos, NEW.talos], [NEW.talos, NEW.talos], NEW.talos],
    ['kubernetes', [OLD.kubernetes, NEW.kubernetes], [NEW.kubernetes], NEW.kubernetes],
    ['etcd', [NEW.etcd, OLD.etcd], [NEW.etcd], NEW.etcd],
    [
      'kubernetes-aggregator',
      [OLD['kubernetes-aggregator'], NEW['kubernetes-aggregator']],
      [NEW['kubernetes-aggregator']],
      NEW['kubernetes-aggregator'],
    ],
  ] as const)("reads only its own target's CAs from a node (%s)", (target, accepted, shown, issuing) => {
    const pki = pkiAt('Issuing', [target]);

    expect(TARGETS[target].accepted(pki)).toEqual(accepted);
    expect(TARGETS[target].shown(pki)).toEqual(shown);
    expect(TARGETS[target].issuing(pki)).toBe(issuing);
  });

  it.each([
    ['talos', { restartsApiServer: false, restartsKubelet: false, readAtStart: false, workersDropFirst: false }],
    ['kubernetes', { restartsApiServer: true, restartsKubelet: true, readAtStart: false, workersDropFirst: true }],
    ['etcd', { restartsApiServer: false, restartsKubelet: false, readAtStart: true, workersDropFirst: false }],
    [
      'kubernetes-aggregator',
      { restartsApiServer: true, restartsKubelet: false, readAtStart: false, workersDropFirst: false },
    ],
  ] as const)('declares which restarts and reboots a change of the %s CA causes: %j', (target, cost) => {
    expect(TARGETS[target]).toMatchObject(cost);
  });

  it('reports "accepts nothing" for a node with no accepted CA', () => {
    expect(prove('talos', 'Issuing', { talosAccepted: [] })).toBe(
      'apid accepts nothing; expected a01da01da01da01d and afafafafafafafaf',
    );
  });
});

describe('verifying the issuing CA', () => {
  it('reports "issued by nothing" for a node without an issuing Kubernetes CA', () => {
    const { kubernetesIssuing: _gone, ...pki } = pkiAt('Issuing', ['kubernetes']);
    const of = material(['kubernetes']).kubernetes;
    if (of === undefined) throw new Error('kubernetes has material');

    expect(TARGETS.kubernetes.prove({ pki, role: 'controlplane', stage: 'Issuing', material: of })).toBe(
      'the Kubernetes API is issued by nothing; expected bfbfbfbfbfbfbfbf',
    );
  });
});

describe('the Talos version check', () => {
  it.each([
    ['talos', '1.8.4', 'VersionUnsupported', 'cp1 runs Talos 1.8.4; the Talos API CA needs 1.9 or later'],
    ['kubernetes', '1.8.4', 'VersionUnsupported', 'cp1 runs Talos 1.8.4; the Kubernetes API CA needs 1.9 or later'],
    ['etcd', '1.8.4', 'VersionUnsupported', 'cp1 runs Talos 1.8.4; the etcd CA needs 1.9 or later'],
    [
      'kubernetes-aggregator',
      '1.8.4',
      'VersionUnsupported',
      'cp1 runs Talos 1.8.4; the Kubernetes aggregator CA needs 1.9 or later',
    ],
  ] as const)('refuses the target %s on Talos %s', (target, version, reason, message) => {
    const context = contextOf(anObservation({ stage: 'Pending', targets: [target], talos: { version } }));

    expect(versionsSupported(context)).toEqual({ reason, message, subject: { node: 'cp1' } });
  });

  it.each(CA_TARGETS)('accepts the target %s on Talos 1.14.1', (target) => {
    expect(versionsSupported(contextOf(anObservation({ stage: 'Pending', targets: [target] })))).toBeUndefined();
  });
});

it('a worker that joined early with the Dropping config passes verification although its apid still accepts the old Talos CA', () => {
  const pki = { ...pkiAt('Dropping', ['talos']), talosAccepted: [OLD.talos, NEW.talos] };
  const input = { pki, role: 'worker', stage: 'Dropping', material: material(['talos']).talos };

  expect(TARGETS.talos.prove({ ...input, isAhead: true })).toBeUndefined();
  expect(TARGETS.talos.prove(input)).toMatch(/^apid accepts .*; expected only/);
});
