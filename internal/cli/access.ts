import { delimiter, join, resolve } from 'node:path';
import { isAddress, joinAddress, splitAddress } from '../../pkg/net/index.ts';
import type { ClusterAccess } from '../store/index.ts';
import { CliError } from './cli-error.ts';
import { list, type OptionValues, text } from './command.ts';
import type { CliEnvironment } from './environment.ts';

/** Reads `--k8s-endpoint` and `--node-address`. Errors: `usage`. */
export function accessOf(options: OptionValues): ClusterAccess {
  const endpoint = text(options, 'k8sEndpoint');
  const pairs = list(options, 'nodeAddress');
  return {
    ...(endpoint !== undefined && { kubernetesEndpoint: readEndpoint(endpoint) }),
    ...(pairs !== undefined && { nodeAddresses: readAddresses(pairs) }),
  };
}

/** The kubeconfig files that kubectl would read in this environment. */
export function defaultKubeconfigsOf({ env, homeDirectory, workingDirectory }: CliEnvironment): string[] {
  const paths = env.KUBECONFIG ? env.KUBECONFIG.split(delimiter) : [join(homeDirectory, '.kube', 'config')];
  return paths.filter((path) => path !== '').map((path) => resolve(workingDirectory, path));
}

function readEndpoint(given: string): string {
  const isUrl = given.startsWith('https://');
  const address = isUrl ? given.slice('https://'.length).replace(/\/$/, '') : given;
  const url = isAddress(address)
    ? URL.parse(`https://${joinAddress(splitAddress(address, isUrl ? 443 : 6443))}`)
    : null;
  if (url === null) throw new CliError('usage', '--k8s-endpoint: expected HOST[:PORT] or https://HOST[:PORT]');
  return url.origin;
}

function readAddresses(pairs: readonly string[]): Record<string, string> {
  const addresses = new Map<string, string>();
  for (const pair of pairs) {
    const [, name, address = ''] = /^([^=]+)=(.+)$/.exec(pair) ?? [];
    if (name === undefined || !isAddress(address)) {
      throw new CliError('usage', `--node-address: expected NODE=HOST[:PORT], got ${JSON.stringify(pair)}`);
    }
    if (addresses.has(name)) throw new CliError('usage', `--node-address: ${name} is given more than once`);
    addresses.set(name, address);
  }
  return Object.fromEntries(addresses);
}
