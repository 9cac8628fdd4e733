import { parseAllDocuments } from 'yaml';

/** Flags by name, without the leading dashes. A repeated flag has several values. */
export type Args = ReadonlyMap<string, readonly string[]>;

/** The flags that a control plane's config sets on top of those of Talos. */
export interface ExtraArgs {
  readonly apiServer: Args;
  readonly etcd: Args;
  /** Where `extraVolumes` are mounted in the API server's pod. Absent if there are none. */
  readonly apiServerMounts?: readonly string[];
}

/** Reads `extraArgs` from a config that is known to parse. Nothing edits them, so aliases and merge keys are followed. */
export function readExtraArgs(config: string): ExtraArgs {
  const documents = /extra(Args|Volumes)/.test(config)
    ? parseAllDocuments(config, { schema: 'failsafe', merge: true, logLevel: 'silent' }).map((each) => each.toJS())
    : [];
  const cluster = documents.find((each) => each?.kind === undefined && each?.cluster !== undefined)?.cluster;
  // A KubeAPIServerConfig document replaces `cluster.apiServer` as a whole.
  const apiServer = documents.find((each) => each?.kind === 'KubeAPIServerConfig') ?? cluster?.apiServer;
  const etcd = documents.find((each) => each?.kind === 'EtcdMemberConfig') ?? cluster?.etcd;
  const mounts = [apiServer?.extraVolumes]
    .flat()
    .map((volume) => volume?.mountPath)
    .filter((path) => typeof path === 'string');
  return {
    apiServer: argsOf(apiServer?.extraArgs),
    etcd: argsOf(etcd?.extraArgs),
    ...(mounts.length > 0 && { apiServerMounts: mounts }),
  };
}

/**
 * Converts an `extraArgs` mapping to flags. Underscores in names become dashes, as in Kubernetes. Flags with an empty
 * value are omitted, as in Talos.
 */
function argsOf(mapping: unknown): Args {
  const entries = Object.entries(typeof mapping === 'object' ? (mapping ?? {}) : {});
  return new Map(
    entries
      .filter(([, value]) => value !== '' && value !== null)
      .map(([name, value]) => [name.replaceAll('_', '-'), [value].flat().map(String)]),
  );
}
