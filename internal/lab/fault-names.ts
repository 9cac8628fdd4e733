/** The names of the lab's faults. They are in their own module so that shell completion need not load the simulator. */
export const FAULT_NAMES = [
  'power-loss',
  'cut-off',
  'etcd-stop',
  'frozen-apiserver',
  'kubelet-stop',
  'foreign-edit',
  'alarm',
  'full-budget',
  'cut-etcd',
  'move-leader',
] as const;

/** The name of a lab fault. */
export type FaultName = (typeof FAULT_NAMES)[number];
