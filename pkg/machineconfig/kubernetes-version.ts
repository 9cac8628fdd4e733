import { parseAllDocuments } from 'yaml';

/** The version in the tag of a control plane's kube-apiserver image, such as `1.34.3`. `undefined` if the config sets none. */
export function readKubernetesVersion(config: string): string | undefined {
  const documents = parseAllDocuments(config, { schema: 'failsafe', merge: true, logLevel: 'silent' }).map((each) =>
    each.toJS(),
  );
  const cluster = documents.find((each) => each?.kind === undefined && each?.cluster !== undefined)?.cluster;
  const apiServer = documents.find((each) => each?.kind === 'KubeAPIServerConfig') ?? cluster?.apiServer;
  return /:v?(\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?)[^/]*$/.exec(String(apiServer?.image))?.[1];
}
