import { type CaStage, isAtLeast } from '../../../api/v1alpha1/index.ts';
import type { Context, Settings, Step } from '../context.ts';
import { plannedStages } from './plan-order.ts';
import { aggregatorSettled } from './stages/aggregator-settled.ts';
import { apidRestarted } from './stages/apid-restarted.ts';
import { authenticationReset } from './stages/authentication-reset.ts';
import { oldRootCaGone, oldRootCaStayedOut, oldRootCaWithdrawn } from './stages/old-root-ca-withdrawn.ts';
import {
  bundleInUse,
  projectionMs,
  rootCaBundled,
  rootCaBundleRemoved,
  rootCaProjected,
} from './stages/root-ca-bundle.ts';
import { rootCaPublished } from './stages/root-ca-published.ts';
import { talosAccessRenewed } from './stages/talos-access-renewed.ts';
import { workloadsListed } from './stages/workloads-listed.ts';
import { workloadsRestarted } from './stages/workloads-restarted.ts';

/** The plan's description of a wait at the end of a stage, and its rough duration. */
export interface SettleText {
  readonly text: string;
  readonly ms: number;
}

/** The estimated time for the apid restarts, assuming four in sequence. */
const APID_MS = 30_000;

/**
 * The estimated time until every kube-root-ca.crt holds the new CA. On real Talos, that took 7 to 20 s after a restart
 * of kube-controller-manager.
 */
const PUBLICATION_MS = 20_000;

/** The waits at the end of a stage. One that an earlier stage has is already satisfied, so it counts only once. */
export function waitsOf(context: Context, name: CaStage): SettleText[] {
  const settlesOf = (stage: CaStage): Step[] =>
    context.targets.flatMap((target) => target.settle[stage] ?? []).filter((step) => isPlanned(context, stage, step));
  const earlier = plannedStages(context)
    .filter((stage) => !isAtLeast(stage, name))
    .flatMap(settlesOf);
  return [...new Set(settlesOf(name))]
    .filter((step) => !earlier.includes(step))
    .map((step) => settleText(step, context.settings));
}

/** Whether the plan lists this end-of-stage step, which it does only if the step has something to wait for. */
function isPlanned({ observation }: Context, stage: CaStage, step: Step): boolean {
  const hasBundle = bundleInUse(observation) !== undefined;
  if (step === rootCaBundled || step === rootCaProjected || step === rootCaBundleRemoved) return hasBundle;
  if (step === rootCaPublished) return !hasBundle;
  if (step === workloadsRestarted) return hasBundle || stage === 'Issuing';
  return ![workloadsListed, oldRootCaWithdrawn, oldRootCaGone, oldRootCaStayedOut].includes(step);
}

/** Describes, for the plan, what an end-of-stage step waits for and for how long. */
export function settleText(step: Step, settings: Settings): SettleText {
  switch (step) {
    case aggregatorSettled:
      return {
        text: `extension-apiserver-authentication holds the new aggregator CA, and extension API servers had ${inSeconds(settings.aggregatorSettleMs)} to read it`,
        ms: settings.aggregatorSettleMs,
      };
    case rootCaBundled:
      return { text: 'kube-root-ca.crt holds both Kubernetes CAs in every namespace', ms: 0 };
    case rootCaProjected:
      return {
        text: `kubelets have had ${inSeconds(projectionMs(settings))} since then to update the pods that were not restarted, if there are any`,
        ms: 0,
      };
    case rootCaBundleRemoved:
      return { text: 'kube-root-ca.crt no longer holds the old CA, and its admission policy is deleted', ms: 0 };
    case rootCaPublished:
      return { text: 'kube-root-ca.crt has the new CA in every namespace', ms: PUBLICATION_MS };
    case talosAccessRenewed:
      return { text: 'the Secrets of talos.dev ServiceAccounts hold certificates of the new Talos CA', ms: 0 };
    case apidRestarted:
      return { text: 'apid has restarted on every node that did not reboot, which ends old connections', ms: APID_MS };
    case workloadsRestarted:
      return {
        text: 'workloads that started with the old root CA are restarted, according to the restart policy',
        ms: 0,
      };
    case authenticationReset:
      return {
        text: `extension-apiserver-authentication holds only the new CAs, and every API server refuses the old ones (or, without a route to one, ${inSeconds(settings.authenticationWatchMs)} have passed)`,
        ms: 0,
      };
    default:
      throw new Error(`the settle ${step.name} has no text`);
  }
}

function inSeconds(ms: number): string {
  return `${Math.round(ms / 1000)} s`;
}
