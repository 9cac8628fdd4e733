import { type Context, controlPlanes } from '../context.ts';
import { drainsNodes } from '../drain/policy.ts';
import { someNames } from '../names.ts';
import { type Draft, type Note, notes } from '../notes.ts';
import { protectsData } from '../reboot/losses.ts';
import { type Certainty, certaintyOf, mayReboot, reportsEtcdCas } from '../reboot/need.ts';

const WITHOUT_DRAIN: Draft = [
  'Control planes reboot without a cordon or drain, so their pods stop regardless of disruption budgets.',
  'Use --drain always to drain them.',
];

const WITH_BUDGETS =
  'Control planes are rebooted one at a time; a PodDisruptionBudget that allows no disruption blocks their drain.';

const CAUSES: Readonly<Record<Certainty, (nodes: string) => Draft>> = {
  version: (nodes) => `These control planes still reboot, because their Talos does not restart etcd: ${nodes}.`,
  always: (nodes) => [
    `These control planes reboot as requested, although Talos restarts their etcd itself: ${nodes}.`,
    'Leave out --reboots to spare them.',
  ],
  'talos-access': (nodes) =>
    `These control planes reboot, because pods have Talos API access and Talos's ServiceAccount controller would keep the old etcd CA: ${nodes}. They need no reboot if you also rotate the Talos or Kubernetes CA.`,
  'closed-port': (nodes) =>
    `These control planes reboot, because this host cannot reach their etcd to verify that Talos has restarted it: ${nodes}. They need no reboot if you open ports 2379 and 2380 to this host.`,
  planned: (nodes) => `These control planes reboot, as planned at the start: ${nodes}.`,
};

/** Which control planes reboot for a new etcd CA, and why. */
export function rebootNotes(context: Context): Note[] {
  if (!mayReboot(context.targets)) return [];
  const { observation } = context;
  const planes = controlPlanes(context);
  const groups = [...Map.groupBy(planes, (each) => certaintyOf(context, each))].map(([why, nodes]) => ({
    why,
    nodes: someNames(nodes.map(({ name }) => name)),
  }));
  const reboots = groups.some(({ why }) => why !== undefined);
  const spared = groups.find(({ why }) => why === undefined)?.nodes;
  const isExplained = planes.some(reportsEtcdCas) || observation.operation.spec.reboots === 'Needed';
  const data = protectsData(observation.operation)
    ? 'but asks first if that would erase a pod or its data'
    : 'which erases its emptyDirs and its pods without a controller';
  return [
    ...notes('check', reboots && !drainsNodes(observation) && WITHOUT_DRAIN),
    ...notes('check', ...groups.map(({ why, nodes }) => isExplained && why && CAUSES[why](nodes))),
    ...notes(
      'interruption',
      spared &&
        `Talos restarts etcd twice on ${spared}, without a reboot. If Ichor cannot verify a restart, it reboots that node, ${data}.`,
    ),
    ...notes('background', reboots && WITH_BUDGETS),
  ];
}
