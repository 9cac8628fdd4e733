import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { isRepair, resumeArgs } from '../../../api/v1alpha1/index.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import type { ClusterView } from '../../operations/cluster-view.ts';
import {
  planReplacement,
  type ReplacementPlan,
  replaceExpiredCas,
  replacementFor,
} from '../../operations/recovery/expired-cas.ts';
import type { RotationRequest } from '../../operations/request.ts';
import { trackedWarnings } from '../../store/directory/tracked-keys.ts';
import { flag, type Invocation, text } from '../command.ts';
import { repairRun } from '../config/repair-run.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import { expectedName, type OpenedTarget, remedyCommands } from '../open-target.ts';
import { section } from './plan-text.ts';

/** The inputs that a rotate command passes to `replaceExpired`. */
export interface Replacing {
  readonly cluster: OpenedTarget;
  readonly request: RotationRequest;
  readonly view: ClusterView;
  /** Renews the local credentials. */
  readonly renew: () => Promise<void>;
}

const OUTAGE: Readonly<Partial<Record<CaTarget, readonly string[]>>> = {
  kubernetes: [
    'The Kubernetes API is unavailable until a control plane has the new CA. Every kubelet restarts.',
    'Pods that use the Kubernetes API must be restarted afterwards, and every kubeconfig must be replaced.',
  ],
  etcd: [
    'etcd and the Kubernetes API are unavailable until the control planes have rebooted. Ichor may ask you to reboot them together.',
    'Every control plane must be an endpoint in the talosconfig.',
  ],
};

/** Replaces an expired Kubernetes or etcd CA. `undefined` if there is none, so that an ordinary rotation can run. */
export async function replaceExpired(invocation: Invocation, replacing: Replacing): Promise<ExitName | undefined> {
  const { environment, options, output } = invocation;
  const { cluster, view, request } = replacing;
  const { clock } = environment;
  const commandText = remedyCommands(invocation, cluster);
  const hasSource = text(options, 'to') !== undefined;
  const replacement = await replacementFor({ store: cluster.store, view, clock, commandText }, request, hasSource);
  if (replacement === undefined) return undefined;
  const { targets, cause, interrupts } = replacement;

  const dryRun = flag(options, 'dryRun');
  await using leased =
    cluster.kind === 'controller' && !dryRun
      ? await (await import('../config/lease.ts')).takeLease(cluster, environment)
      : undefined;
  const { store } = leased ?? cluster;
  const ports = { store, connections: await environment.connections(), clock, commandText };
  const plan = await planReplacement(ports, replacement);
  const { identity } = plan;
  if (identity !== undefined)
    checkClusterName(expectedName(cluster, invocation), [{ name: identity.name, by: 'its control planes' }]);
  const heading = identity ? `Cluster ${identity.name} (${identity.endpoint})` : await clusterHeading(cluster);
  const credentials = targets.includes('kubernetes') ? cluster.files.path('kubeconfig') : undefined;
  const warnings = await trackedWarnings([store.kept?.bundlePath, credentials]);
  output.say([heading, ...planLines(plan, targets, cause), ...warnings].join('\n'));
  if (dryRun) {
    await output.result({ expired: targets, blocked: null }, 'Nothing was changed.');
    return 'ok';
  }
  if (!(await confirm(invocation, heading, 'Replace the expired CA?'))) return 'declined';

  const run = await repairRun(invocation, cluster);
  if (!(await replaceExpiredCas(ports, replacement, plan, { ...run, say: (line) => output.say(line) }))) {
    const resume = commandText(['config', 'apply']);
    await output.result({ end: 'gone', expired: targets }, `The repair was aborted. To finish, run: ${resume}`);
    return 'abandoned';
  }
  // If replacing the expired CA interrupted a rotation, leave the local credentials for that rotation to renew. They
  // may come from its hand-off.
  const isOpen = interrupts !== undefined && !isRepair(interrupts.spec);
  if (!isOpen) await replacing.renew();
  const rest = isOpen
    ? [
        `Operation ${interrupts.metadata.name} is unfinished. To finish it and renew the kubeconfig, run: ${commandText(resumeArgs(interrupts.spec))}`,
      ]
    : [];
  await output.result({ end: 'done', expired: targets }, [...summaryLines(targets), ...warnings, ...rest].join('\n'));
  return 'ok';
}

function planLines({ observation, keyTypes }: ReplacementPlan, targets: readonly CaTarget[], cause: string): string[] {
  const planes = observation.machines.filter(({ role }) => role === 'controlplane').map(({ name }) => name);
  return [
    `Plan: replace ${targets.join(', ')} at once, because ${cause}`,
    `A new self-signed CA goes into the bundle, and then to every node that has the expired one, starting with ${planes.join(', ')}.`,
    ...(keyTypes === undefined ? [] : [keyTypes]),
    ...section(
      'This is an outage:',
      targets.flatMap((target) => OUTAGE[target] ?? []),
    ),
    '',
    'Point of no return: the start.',
  ];
}

function summaryLines(targets: readonly CaTarget[]): string[] {
  return [
    `Replaced the expired CA: ${targets.join(', ')}. Every node matches the bundle.`,
    ...(targets.includes('kubernetes')
      ? ['Restart the pods that use the Kubernetes API, starting with the CNI, and replace every other kubeconfig.']
      : []),
    'Back up the bundle, and update every other copy of it and of the machine configs.',
  ];
}
