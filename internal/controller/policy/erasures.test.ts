import { expect, it } from 'vitest';
import { CA_TARGETS, TARGETS } from '../../../api/v1alpha1/index.ts';
import { RotationPolicySpec } from '../../../api/v1alpha1/resources/index.ts';
import { KIND_OF } from '../../policy/rivals.ts';
import { mayReboot } from './erasures.ts';

it('expects a reboot only for the etcd CA and the Talos token', () => {
  const rebooting = TARGETS.filter((target) => {
    const kind = KIND_OF[target];
    const spec = RotationPolicySpec.parse({
      clusters: {},
      [kind]: CA_TARGETS.includes(target) ? { targets: [target] } : {},
    });
    return mayReboot(spec, undefined, kind);
  });

  expect(rebooting).toEqual(['etcd', 'talos-token']);
});
