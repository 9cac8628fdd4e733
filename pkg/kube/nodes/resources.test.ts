import { expect, it } from 'vitest';
import { aNode, aPod } from '../../../test/builders/kube-objects.ts';
import { freeOn, hasRoom, quantityOf, requestsOf } from './resources.ts';

const cpu = (amount, more = {}) => ({ resources: { requests: { cpu: amount } }, ...more });
const sidecar = (amount) => cpu(amount, { restartPolicy: 'Always' });
const asking = (requests) => ({ containers: [{ resources: { requests } }] });

it.each([
  ['250m', 0.25],
  ['1.5Gi', 1.5 * 2 ** 30],
  ['2Ki', 2_048],
  ['2k', 2_000],
  ['12e6', 12e6],
  ['1E', 1e18],
  ['500000u', 0.5],
])('the quantity %s is %d', (text, amount) => {
  expect(quantityOf(text)).toBeCloseTo(amount);
});

it.each([
  ['its containers', { containers: [cpu('100m'), cpu('0.2'), {}] }, 300],
  ['a limit without a request', { containers: [{ resources: { limits: { cpu: '2' } } }] }, 2_000],
  ['its largest init container', { initContainers: [cpu('3'), cpu('2')], containers: [cpu('1')] }, 3_000],
  ['a sidecar beside its containers', { initContainers: [sidecar('1')], containers: [cpu('1')] }, 2_000],
  ['only earlier sidecars beside an init container', { initContainers: [sidecar('1'), cpu('3'), sidecar('2')] }, 4_000],
  ['its own request and overhead', { ...cpu('2'), overhead: { cpu: '1' }, containers: [cpu('1')] }, 3_000],
])('a pod needs room for %s', (_what, spec, millicores) => {
  expect(requestsOf(spec).get('cpu')).toBe(millicores);
});

it.each([
  ['exactly what is left', { cpu: '200m' }, {}, true],
  ['more', { cpu: '201m' }, {}, false],
  ['a device that the node lacks', { 'example.com/gpu': '1' }, {}, false],
  ['nothing of what is overcommitted', { cpu: '0' }, { cpu: '50m' }, true],
  ['nothing, on a node with all its pods', {}, { pods: '1' }, false],
])('whether a pod fits that requests %s', (_what, requests, allocatable, fits) => {
  const node = aNode('w1', { status: { allocatable: { cpu: '300m', pods: '2', ...allocatable } } });
  const states = [{}, { status: { phase: 'Failed' } }, { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } }];
  const pods = states.map((state) => aPod('app', { spec: asking({ cpu: '100m' }), ...state }));

  expect(hasRoom(freeOn(node, pods), requestsOf(asking(requests)))).toBe(fits);
});
