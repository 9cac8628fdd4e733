import { adviceFor, type CaTarget } from '../../../api/v1alpha1/index.ts';
import {
  listApiServices,
  listStalePods,
  readTalosAccess,
  type StalePods,
  type TalosAccessSecret,
} from '../../../pkg/kube/index.ts';
import { type Certificate, verifyChain } from '../../../pkg/pki/index.ts';
import { targetsOf } from '../../rotation/ca/needs.ts';
import { type Plan, planOf } from '../../rotation/ca/plan.ts';
import { setAsideWarnings } from '../../rotation/excluded.ts';
import { passesByItself } from '../../rotation/hold.ts';
import type { Observation } from '../../rotation/observation.ts';
import type { ClusterContext, ClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { draftOperation } from '../operations.ts';
import { type CaRotationRequest, settingsOf, specOf } from '../request.ts';
import { workloadWarnings } from '../workloads/plan.ts';
import { drainWarnings } from './drain-warnings.ts';
import { expiryWarnings } from './expiry-warnings.ts';
import { SLOW_BOOT_WARNING, untestedTalosWarnings } from './hardware-warnings.ts';
import { measuredDurations } from './measured.ts';
import { reachabilityWarnings } from './reachability.ts';

/** Pods that trust the Kubernetes CA of now, and what keeps them alive. */
export interface PodsToRestart {
  /** `namespace/kind/name` */
  readonly owner: string;
  readonly pods: readonly string[];
  /** Whether `--restart-workloads` can restart them; others are their owner's to replace. */
  readonly restartable: boolean;
  /** Set for the workloads that the `System` policy restarts. */
  readonly system?: NonNullable<StalePods['system']>;
}

/** What the plan of a rotation says of the programs in the cluster. */
interface Clients {
  readonly warnings: readonly string[];
  /** `undefined` if the pods could not be listed. */
  readonly podsToRestart: readonly PodsToRestart[] | undefined;
}

/** A plan with the pods that need a restart. */
export type NamedPlan = Plan & { readonly podsToRestart: readonly PodsToRestart[] };

/** A plan, for people and for programs. */
export interface CaRotationPlan {
  /** What was asked for, with the targets that it is really about. */
  readonly request: CaRotationRequest;
  readonly value: NamedPlan;
  /** Why the rotation would not start now. */
  readonly blocked: { readonly message: string; readonly advice: string } | undefined;
}

/**
 * Looks at the cluster and says what a rotation would do; only reads. Where the record of an operation that is gone was
 * left, it is about what that one began.
 */
export async function planCaRotation(
  { store, view, clock }: ClusterContext,
  asked: CaRotationRequest,
  { isPart = false }: { readonly isPart?: boolean } = {},
): Promise<CaRotationPlan> {
  const now = clock.now();
  const observation = await observeForPlan(view, asked, now);
  const request = withRecord(asked, observation);
  const measured = measuredDurations((await store.readAudit()).entries);
  const plan = planOf(observation, settingsOf(request), measured);
  // Only installed nodes hide STATE; containers boot in seconds.
  const isMetal = observation.machines.some(({ talos }) => talos.known && talos.value.hidesState);
  const [{ warnings, podsToRestart }, closed, kubelets] = await Promise.all([
    clientsOf(view, request.targets),
    reachabilityWarnings(view, observation.machines, request),
    kubeletsOfCa(view, observation.machines, request),
  ]);
  const effects = {
    changesRootCa: request.targets.includes('kubernetes'),
    changesSigner: false,
    reboots: plan.reboots.atMost > 0,
  };
  const value = {
    ...plan,
    warnings: [
      ...expiryWarnings((await store.readState()).bundle, now),
      // What a worker would miss depends on the whole operation.
      ...(isPart ? [] : setAsideWarnings(observation)),
      ...leftRecord(observation, request),
      ...settleWarning(request),
      ...untestedTalosWarnings(observation.machines),
      ...plan.warnings,
      ...(isMetal && plan.reboots.atMost > 0 && measured.rebootMs === undefined ? [SLOW_BOOT_WARNING] : []),
      ...(plan.reboots.atMost === 0 ? [] : await drainWarnings(view, observation)),
      ...(await workloadWarnings(view, specOf(request), effects, podsToRestart)),
      ...closed,
      ...warnings,
      ...kubelets,
    ],
    podsToRestart: podsToRestart ?? [],
  };
  const { blocker } = plan;
  return {
    request,
    value,
    blocked: blocker === undefined ? undefined : { message: blocker.message, advice: adviceFor(blocker.reason) },
  };
}

/** One answer that came too late is no reason not to begin: what may pass by itself is looked at a second time. */
async function observeForPlan(view: ClusterView, asked: CaRotationRequest, now: number): Promise<Observation> {
  const operation = draftOperation(specOf(asked), now);
  const first = await view.observe(operation);
  const { blocker } = planOf(first, settingsOf(asked));
  return blocker === undefined || !passesByItself(blocker) ? first : await view.observe(operation);
}

/** The targets are those of a record that was left: its CAs may be on machines, and nowhere else. Errors: `refused`. */
function withRecord(request: CaRotationRequest, observation: Observation): CaRotationRequest {
  if (observation.store.material === undefined) return request;
  const targets = targetsOf(observation);
  if (request.isChosen && targets.join() !== request.targets.join()) {
    throw new OperationError(
      'refused',
      `rotation.yaml holds an unfinished rotation of ${targets.join(', ')}, but you requested ${request.targets.join(', ')}`,
      'Nodes may already use its CAs. Finish that rotation first: ichor cluster rotate-ca without --ca.',
    );
  }
  return { ...request, targets };
}

function leftRecord({ store }: Observation, { targets }: CaRotationRequest): string[] {
  if (store.material === undefined) return [];
  return [
    `rotation.yaml holds an unfinished rotation of ${targets.join(', ')}. Ichor resumes it with the same CAs and generates no new ones.`,
  ];
}

/** A shortened wait is a risk that somebody must have wanted. */
function settleWarning({ settleMs }: CaRotationRequest): string[] {
  if (settleMs === undefined) return [];
  return [
    `For rehearsals only: the settle time is ${settleMs / 1000} s instead of 120 s (--settle). Extension API servers may not have read the new aggregator CA by then, and an API server that starts late may undo the reset of extension-apiserver-authentication without Ichor noticing.`,
  ];
}

/** As many machines as a warning names. */
const NAMED = 5;

/** Kubelets with a serving certificate of the Kubernetes CA keep it until they drop that CA; pods trust the new one alone before. */
async function kubeletsOfCa(
  view: ClusterView,
  machines: Observation['machines'],
  { targets }: CaRotationRequest,
): Promise<string[]> {
  if (!targets.includes('kubernetes')) return [];
  const found = await view.kubeletsOfCa(machines.filter(({ talos }) => talos.known));
  if (found.length === 0) return [];
  const names = `${found.slice(0, NAMED).join(', ')}${found.length > NAMED ? ` and ${found.length - NAMED} more` : ''}`;
  return [
    `These kubelets serve certificates signed by the Kubernetes CA (rotate-server-certificates): ${names}. In Dropping each kubelet requests a new one, so the CSR approver must be running: Ichor waits for each certificate. Without the root CA bundle, clients that verify kubelets (metrics-server) reject them from Issuing until then.`,
  ];
}

/** Programs in the cluster that hold one of the CAs, by name: some are only their owner's to restart. */
async function clientsOf(view: ClusterView, targets: readonly CaTarget[]): Promise<Clients> {
  const none: Clients = { warnings: [], podsToRestart: undefined };
  if (!targets.some((target) => target !== 'etcd')) return none;
  try {
    const planes = await view.controlPlanes();
    const ca = await view.talosCa();
    return await view.session.anyKube(planes, async (client) => ({
      warnings: [
        ...(targets.includes('kubernetes-aggregator') ? extensionServers(await listApiServices(client)) : []),
        ...(targets.includes('talos') ? talosClients(await readTalosAccess(client), ca) : []),
      ],
      // Whatever runs now will have started before the new root CA is published.
      podsToRestart: targets.includes('kubernetes')
        ? podsOf(await listStalePods(client, { startedBefore: Number.POSITIVE_INFINITY }))
        : [],
    }));
  } catch (error) {
    // The plan is still right; what it could not name is said.
    const found = error instanceof Error ? error.message : String(error);
    return {
      ...none,
      warnings: [`Cannot list extension API servers, Talos API clients and pods that need a restart: ${found}`],
    };
  }
}

function extensionServers(services: Awaited<ReturnType<typeof listApiServices>>): string[] {
  const names = [...new Set(services.flatMap(({ extension }) => extension ?? []))];
  if (names.length === 0) return [];
  return [
    `After Accepting, restart any of these extension API servers that read the aggregator CA only at startup: ${names.join(', ')}.`,
  ];
}

function talosClients(accesses: readonly TalosAccessSecret[], ca: Certificate): string[] {
  if (accesses.length === 0) return [];
  const names = accesses.map((access) => `${access.namespace}/${access.name} (${accessText(access, ca)})`);
  return [
    `These Talos API clients lose access in Issuing until they re-read their Secret. Dropping waits for Talos to renew each Secret: ${names.join(', ')}.`,
  ];
}

function accessText({ pods, certificate, problem }: TalosAccessSecret, ca: Certificate): string {
  const used = pods.length === 0 ? 'no pods' : pods.join(', ');
  if (certificate === undefined) return `${used}; ${problem}`;
  // Both CAs of a rotation share their name, so the signature decides; what is over is said beside it.
  const options = { now: certificate.notBefore, usage: 'client', clockSkewMs: Number.MAX_SAFE_INTEGER } as const;
  return verifyChain(certificate, [ca], options).ok
    ? used
    : `${used}; Talos has not renewed its certificate, which the current CA did not sign`;
}

function podsOf(stale: readonly StalePods[]): PodsToRestart[] {
  return stale.map(({ namespace, owner, name, pods, restartable, system }) => ({
    owner: `${namespace}/${owner}/${name}`,
    pods,
    restartable,
    ...(system !== undefined && { system }),
  }));
}
