import type { Step } from '../model.ts';
import { whileSkippingOwners } from '../owners.ts';
import { checkEnd, rotate, rotateArgs } from '../rotate.ts';
import { watchOldSecrets } from './old-secrets.ts';

const CAS = ['talos', 'kubernetes'] as const;

/** Rotates the Talos and Kubernetes CAs through a single endpoint, whose API server restarts during the hand-off. */
export const handOff: Step = {
  id: 'hand-off',
  title: 'Rotate the Talos and the Kubernetes CA through a single endpoint',
  disturbs:
    'restarts every kube-apiserver and kubelet, one node at a time, restarts the workloads that use the Kubernetes API, may cut off those that only you can restart, and replaces talosconfig and kubeconfig',
  async run(context, checks) {
    const checkOldSecrets = await watchOldSecrets(context, CAS);
    const endpoints = await context.changeEndpoints((all) => all.slice(0, 1));
    try {
      const rotated = await whileSkippingOwners(context, checks, () => rotate(context, rotateArgs(CAS, 'needed')));
      checks.that(
        'the hand-off completes without help',
        rotated.code === 0 && rotated.output.includes('Hand-off complete'),
        rotated.output.includes('waiting for the Kubernetes API')
          ? 'it waited for the API server'
          : 'no connection was refused',
      );
      await checkEnd(context, checks, rotated);
    } finally {
      await context.changeEndpoints(() => endpoints);
    }
    await checkOldSecrets(checks);
    const { code } = await context.ichor.run(['cluster', 'status']);
    checks.that('ichor reads the status with the new talosconfig', code === 0, `exit code ${code}`);
  },
};
