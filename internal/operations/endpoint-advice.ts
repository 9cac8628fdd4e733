import { existsSync } from 'node:fs';
import { shellQuote } from '../../pkg/files/index.ts';
import { commandLine } from '../store/command-line.ts';
import { credentialPath } from '../store/files/layout.ts';

/** A store, which has a name and a namespace if it is a TalosCluster. */
interface Place {
  readonly directory?: string | undefined;
  readonly name?: string;
  readonly namespace?: string;
}

/** Where a cluster's Talos endpoints are stored, and the command that sets them. It follows a verb such as "update". */
export function endpointsEdit(store: Place, addresses: readonly string[]): string {
  const { directory, name, namespace } = store;
  if (directory === undefined) {
    const patch = shellQuote(JSON.stringify({ spec: { endpoints: addresses } }));
    return `spec.endpoints of the TalosCluster: kubectl -n ${namespace} patch taloscluster ${name} --type merge -p ${patch}`;
  }
  const path = credentialPath(directory, 'talosconfig');
  const command = existsSync(path)
    ? `talosctl --talosconfig ${shellQuote(path)} config endpoint ${addresses.map(shellQuote).join(' ')}`
    : commandLine(['cluster', 'credentials', '--endpoint', addresses.join()], ['--dir', directory]);
  return `the endpoints in ${path}: ${command}`;
}

/** The advice for a talosconfig without endpoints, as `talosctl gen config` writes it. It ends in a command. */
export function missingEndpointsAdvice(store: Place): string {
  return `With the control planes' addresses, set ${endpointsEdit(store, ['ADDRESS'])}`;
}

/** The advice for a cluster of which no endpoint answers. It ends in a command. */
export function movedEndpointsAdvice(store: Place): string {
  return `If the control planes have new addresses, update ${endpointsEdit(store, ['ADDRESS'])}`;
}
