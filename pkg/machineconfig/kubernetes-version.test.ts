import { expect, it } from 'vitest';
import { readKubernetesVersion } from './kubernetes-version.ts';

it.each([
  ['cluster: {apiServer: {image: "registry.k8s.io/kube-apiserver:v1.31.4"}}', '1.31.4'],
  ['cluster: {}\n---\nkind: KubeAPIServerConfig\nimage: 192.0.2.1:5000/api:v1.36.0-rc.1@sha256:00', '1.36.0-rc.1'],
  ['cluster:\n  apiServer: {}\n  # image: registry.k8s.io/kube-apiserver:v1.37.0', undefined],
])('reads the Kubernetes version from the kube-apiserver image tag in %j (expected: %s)', (config, version) => {
  expect(readKubernetesVersion(config)).toBe(version);
});
