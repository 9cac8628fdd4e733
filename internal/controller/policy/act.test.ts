import { expect, it } from 'vitest';
import { RotationPolicySpec } from '../../../api/v1alpha1/resources/policy-spec.ts';
import { operationSpec } from './act.ts';

it.each([[{ reboots: 'Needed' }], [{}]])(
  'passes only what a policy says about reboots to a CA rotation: %j',
  async (said) => {
    const spec = RotationPolicySpec.parse({ clusters: {}, certificateAuthorities: { targets: ['etcd'] }, ...said });

    expect(await operationSpec({}, { policy: { spec } }, { run: { kind: 'certificateAuthorities' } })).toStrictEqual({
      type: 'ca-rotation',
      restartWorkloads: undefined,
      caRotation: { targets: ['etcd'] },
      ...said,
    });
  },
);
