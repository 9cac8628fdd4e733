import { expect, it } from 'vitest';
import { readShutdownDelayMs } from './shutdown-delay.ts';

it.each([
  ['cluster:\n  apiServer:\n    extraArgs:\n      shutdown-delay-duration: 5s\n', 5_000],
  ['cluster:\n  apiServer:\n    extraArgs: {shutdown_delay_duration: "1m30s"}\n', 90_000],
  ['kind: KubeAPIServerConfig\nextraArgs:\n  shutdown-delay-duration: [9s, 1.5s]\n', 1_500],
  ['kind: KubeAPIServerConfig\nextraArgs:\n  shutdown-delay-duration: 500ms\n', 500],
  ['kind: KubeAPIServerConfig\nextraArgs:\n  shutdown-delay-duration: 0\n', 0],
  ['cluster:\n  apiServer: {} # shutdown-delay-duration: 5s\n', 0],
])('reads the shutdown-delay-duration of kube-apiserver from the config %j', (config, ms) => {
  expect(readShutdownDelayMs(config)).toBe(ms);
});
