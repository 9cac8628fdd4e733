import type { CaStage } from '../../../../api/v1alpha1/index.ts';

/** What each stage does to the CAs. */
export const STAGE_SUMMARIES: Readonly<Record<Exclude<CaStage, 'Done'>, string>> = {
  Pending: 'check the cluster, then generate and store the new CAs',
  Accepting: 'every node trusts the new CA; the old one still issues certificates',
  AwaitingCredentials: 'you switch to the new talosconfig and kubeconfig',
  Issuing: 'the new CA issues certificates; the old one is still trusted',
  Dropping: 'every node stops trusting the old CA',
  Finalizing: 'update the bundle, remove the old CAs from Kubernetes and verify that old credentials are rejected',
};
