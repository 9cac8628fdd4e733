import { expect, it } from 'vitest';
import { anObservation } from '../../test/builders/rotation.ts';
import { DEFAULT_SETTINGS } from './context.ts';
import { endpointNotes } from './endpoint-notes.ts';
import { contextOf } from './tracks.ts';

function noted(fields, { targets = ['kubernetes'], compromised = false } = {}) {
  const { operation, machines, ...rest } = anObservation({ targets });
  const observation = {
    ...rest,
    operation: {
      ...operation,
      spec: { ...operation.spec, ...(compromised && { rotation: { targets, compromised } }) },
    },
    machines: machines.map((each) => ({ ...each, talos: { known: true, value: { ...each.talos.value, ...fields } } })),
  };
  return endpointNotes(contextOf(observation, DEFAULT_SETTINGS), 9)
    .map(({ text }) => text)
    .join();
}

it('the plan warns that the virtual IP cannot move, but only for a Kubernetes CA rotation with serverTLSBootstrap', () => {
  const signed = { virtualIp: {}, usesServerTlsBootstrap: true };

  expect(noted(signed)).toContain('The address stays');
  expect(noted(signed, { targets: ['etcd'] })).toBe('');
  expect(noted({ virtualIp: {} })).toBe('');
  expect(noted({ usesServerTlsBootstrap: true })).toBe('');
});

it("the plan advises replacing the cloud provider's token for a virtual IP only after a leak", () => {
  const cloud = { virtualIp: { usesCloudApi: true } };

  expect(noted(cloud, { compromised: true })).toContain('put a new one in the config');
  expect(noted(cloud)).toBe('');
});

it('the plan notes that the rollout is slower if the cluster endpoint is a control plane', () => {
  expect(noted({ isClusterEndpoint: true })).toContain('The cluster endpoint is cp1 itself');
});
