import { expect, it } from 'vitest';
import { isReady } from './pod-trouble.ts';

const at = (time) => `2026-01-01T14:${time}Z`;

// The first row has the times of kube-proxy after a reboot of a real control plane.
it.each([
  ['a reboot', '44:47', '47:20', true],
  ['a crash', '44:47', '44:46', false],
  ['a crash and then a reboot', '45:58', '47:20', false],
  ['something that the kubelet does not report', '44:47', undefined, false],
])('the readiness of a container that has just restarted after %s', (_what, ranSince, sandboxAt, expected) => {
  const conditions = [
    { type: 'Ready', status: 'True' },
    ...(sandboxAt ? [{ type: 'PodReadyToStartContainers', status: 'True', lastTransitionTime: at(sandboxAt) }] : []),
  ];
  const container = {
    restartCount: 1,
    state: { running: { startedAt: at('47:19') } },
    lastState: { terminated: { exitCode: 2, reason: 'Error', startedAt: at(ranSince), finishedAt: at('46:02') } },
  };
  const pod = { metadata: {}, status: { conditions, containerStatuses: [container] } };

  expect(isReady(pod, Date.parse(at('47:25')))).toBe(expected);
});
