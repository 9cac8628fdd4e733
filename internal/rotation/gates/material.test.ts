import { describe, expect, it } from 'vitest';
import { anObservation, type ObservationOptions, withoutSubject } from '../../../test/builders/rotation.ts';
import { aCertificate, material, print } from '../../../test/builders/rotation-material.ts';
import { contextOf } from '../tracks.ts';
import { bundleIsThisClusters } from './bundle-is-this-clusters.ts';
import { certificatesPass } from './certificates-pass.ts';
import { configurationsFit } from './configurations-fit.ts';
import { noForeignConfiguration } from './no-foreign-configuration.ts';
import { noOtherOperation } from './no-other-operation.ts';
import { nothingStaged } from './nothing-staged.ts';
import { recordIsKept } from './record-is-kept.ts';
import { versionsSupported } from './versions-supported.ts';

function context(options: ObservationOptions = {}) {
  return contextOf(anObservation(options));
}

describe('nothingStaged, the gate against staged machine configs,', () => {
  it('passes if the saved config matches the running one, or cannot be read', () => {
    const except = { w1: { talos: { keptDigest: 'digest-Before' } }, cp2: { unknown: 'unreachable' } } as const;

    expect(nothingStaged(context({ stage: 'Pending', except }))).toBeUndefined();
  });

  it('fails if a node has a staged config, which would take effect in the middle of a stage', () => {
    const except = { w1: { talos: { keptDigest: 'staged' } } };

    expect(withoutSubject(nothingStaged(context({ stage: 'Pending', except })))).toEqual({
      reason: 'ForeignConfiguration',
      message: 'w1 has a staged or trial config: its saved config differs from the running one',
    });
  });
});

describe('configurationsFit, the gate that checks that Ichor can edit every machine config,', () => {
  it('passes if every config can be rotated, and skips unreachable nodes', () => {
    expect(configurationsFit(context())).toBeUndefined();
    expect(configurationsFit(context({ except: { w1: { unknown: 'unreachable' } } }))).toBeUndefined();
  });

  it('names the node, line and field of a config that cannot be rotated', () => {
    const except = { w1: { talos: { unfit: 'line 7: machine.acceptedCAs: stands twice' } } } as const;

    expect(withoutSubject(configurationsFit(context({ except })))).toEqual({
      reason: 'ConfigurationRefused',
      message: 'w1: its config cannot be rotated: line 7: machine.acceptedCAs: stands twice',
    });
  });
});

describe('bundleIsThisClusters, the gate that compares the nodes with the bundle before a rotation,', () => {
  it('passes if every node has the CAs of the bundle', () => {
    expect(bundleIsThisClusters(context({ stage: 'Pending' }))).toBeUndefined();
  });

  it('fails for a node of another cluster', () => {
    const standing = {
      talos: { stage: 'Foreign' as const, why: 'the configuration holds eeee; the bundle holds a01d' },
    };

    expect(withoutSubject(bundleIsThisClusters(context({ stage: 'Pending', except: { cp2: { standing } } })))).toEqual({
      reason: 'BundleMismatch',
      message: 'cp2, talos: the configuration holds eeee; the bundle holds a01d; expected what secrets.yaml holds',
    });
  });

  it('fails for a node that an earlier rotation left half-way', () => {
    const standing = { kubernetes: { stage: 'Accepting' as const } };

    expect(withoutSubject(bundleIsThisClusters(context({ stage: 'Pending', except: { w1: { standing } } })))).toEqual({
      reason: 'BundleMismatch',
      message: 'w1, kubernetes: it is already at stage Accepting; expected what secrets.yaml holds',
    });
  });

  it('ignores a mismatch in a CA that is not being rotated', () => {
    const standing = { etcd: { stage: 'Foreign' as const, why: 'another CA' } };

    expect(bundleIsThisClusters(context({ stage: 'Pending', except: { cp1: { standing } } }))).toBeUndefined();
  });

  it('skips an unreachable node, which another gate reports', () => {
    const except = { cp1: { unknown: 'unreachable' as const } };

    expect(bundleIsThisClusters(context({ stage: 'Pending', except }))).toBeUndefined();
  });
});

describe('certificatesPass, the gate that validates the old and new CAs,', () => {
  it('reports every problem in one message', () => {
    const problems = ['talos: the key does not fit the certificate', 'etcd: it expired on 2026-01-01'];

    expect(certificatesPass(context({ store: { problems } }))).toEqual({
      reason: 'CertificateRefused',
      message: 'talos: the key does not fit the certificate; etcd: it expired on 2026-01-01',
    });
  });
});

describe('noForeignConfiguration, the gate against config changes made outside Ichor,', () => {
  const standing = {
    kubernetes: { stage: 'Foreign' as const, why: 'it accepts eeeeeeeeeeeeeeee, which is neither CA' },
  };

  it('reports a config that was changed outside Ichor', () => {
    expect(withoutSubject(noForeignConfiguration(context({ except: { w1: { standing } } })))).toEqual({
      reason: 'ForeignConfiguration',
      message: 'w1, kubernetes: it accepts eeeeeeeeeeeeeeee, which is neither CA',
    });
  });

  it('ignores a change to a CA that is not being rotated', () => {
    expect(noForeignConfiguration(context({ targets: ['talos'], except: { w1: { standing } } }))).toBeUndefined();
  });

  it('skips an unreachable node, which another gate reports', () => {
    expect(noForeignConfiguration(context({ except: { w1: { unknown: 'unreachable' } } }))).toBeUndefined();
  });
});

describe('noOtherOperation, the gate against concurrent operations,', () => {
  it('names the other operations in progress', () => {
    expect(noOtherOperation(context({ store: { otherOperations: ['rotate-0', 'upgrade-3'] } }))).toEqual({
      reason: 'ForeignOperation',
      message: 'rotate-0, upgrade-3 is already in progress on this cluster',
    });
  });
});

describe('recordIsKept, the gate that checks that the rotation record is intact,', () => {
  it.each(['Accepting', 'AwaitingCredentials', 'Issuing', 'Dropping', 'Finalizing'] as const)(
    'fails in stage %s if the rotation record is missing',
    (stage) => {
      expect(recordIsKept(context({ stage, store: { material: undefined } }))).toEqual({
        reason: 'RecordLost',
        message: `the rotation record with the new CAs is missing in stage ${stage}`,
      });
    },
  );

  it('fails if the rotation record holds a different CA from the one that the rotation began with', () => {
    const changed = { ...material(['talos', 'kubernetes']) };
    changed.kubernetes = { old: aCertificate(print('b01d')), new: aCertificate(print('eeee')) };

    expect(recordIsKept(context({ store: { material: changed } }))).toEqual({
      reason: 'RecordLost',
      message:
        'the rotation record holds eeeeeeeeeeeeeeee for kubernetes; expected bfbfbfbfbfbfbfbf, which this rotation began with',
    });
  });

  it('fails if the rotation record lacks one of the CAs being rotated', () => {
    expect(recordIsKept(context({ store: { material: material(['kubernetes']) } }))).toEqual({
      reason: 'RecordLost',
      message: 'the rotation record holds nothing for talos; expected afafafafafafafaf, which this rotation began with',
    });
  });

  it('passes in the Pending stage, before the rotation record is written', () => {
    expect(recordIsKept(context({ stage: 'Pending' }))).toBeUndefined();
  });
});

describe('versionsSupported, the gate for the Talos version of each node,', () => {
  it('accepts the aggregator CA as a target before Talos 1.14', () => {
    const except = { cp2: { talos: { version: '1.13.4' } } };

    expect(versionsSupported(context({ targets: ['talos', 'kubernetes-aggregator'], except }))).toBeUndefined();
  });

  it('ignores an unsupported version on a worker if only the aggregator CA, which workers lack, is rotated', () => {
    const except = { w1: { talos: { version: '1.8.4' } } };

    expect(versionsSupported(context({ targets: ['kubernetes-aggregator'], except }))).toBeUndefined();
  });

  it('skips an unreachable node, which another gate reports', () => {
    expect(versionsSupported(context({ except: { w1: { unknown: 'unreachable' } } }))).toBeUndefined();
  });

  it.each(['1.8.3', '0.14.0', 'unknown', 'talos 1.14.1'])('refuses the old or invalid version %s', (version) => {
    expect(
      withoutSubject(versionsSupported(context({ targets: ['talos'], except: { w1: { talos: { version } } } }))),
    ).toEqual({
      reason: 'VersionUnsupported',
      message: `w1 runs Talos ${version}; the Talos API CA needs 1.9 or later`,
    });
  });

  it.each(['1.9.0', 'v1.14.1', '1.15.0-alpha.0', '2.0.0', '10.1.0'])('accepts Talos %s', (version) => {
    expect(versionsSupported(context({ targets: ['talos'], except: { w1: { talos: { version } } } }))).toBeUndefined();
  });
});
