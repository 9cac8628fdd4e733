import { parseAllDocuments } from 'yaml';

/** What Talos itself runs or holds in memory on a node, outside Kubernetes. A reboot ends all of it. */
export interface Guests {
  readonly virtualMachines: readonly string[];
  readonly containers: readonly string[];
  readonly tmpfsVolumes: readonly string[];
}

/** The guests in a config that is known to parse. `undefined` if it has none. */
export function readGuests(config: string): Guests | undefined {
  if (!/\b(VirtualMachineConfig|ContainerConfig|tmpfs)\b/.test(config)) return undefined;
  const options = { schema: 'failsafe', merge: true, logLevel: 'silent' } as const;
  const documents = parseAllDocuments(config, options).map((each) => each.toJS());
  const named = (kind: string, counts: (document: Record<string, unknown>) => boolean): string[] =>
    documents.filter((each) => each?.kind === kind && counts(each)).map(({ name }) => String(name));
  const guests = {
    virtualMachines: named('VirtualMachineConfig', ({ powerState }) => powerState !== 'stopped'),
    containers: named('ContainerConfig', () => true),
    tmpfsVolumes: named('UserVolumeConfig', ({ volumeType }) => volumeType === 'tmpfs'),
  };
  return Object.values(guests).some((names) => names.length > 0) ? guests : undefined;
}
