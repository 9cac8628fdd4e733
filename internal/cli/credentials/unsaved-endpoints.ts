import { addressOfEndpoint } from '../../../pkg/talos/index.ts';
import type { ClusterView } from '../../operations/cluster-view.ts';
import { endpointsEdit } from '../../operations/endpoint-advice.ts';
import { adminContextOf } from '../../operations/handoff/talosconfig-text.ts';
import { askEndpoint, storedEndpoints } from '../../operations/stored-endpoints.ts';
import { knownCas } from '../../store/index.ts';
import { CliError } from '../cli-error.ts';
import type { Invocation } from '../command.ts';
import type { OpenedTarget } from '../open-target.ts';
import { printLine } from '../output.ts';

/**
 * Says so if `--endpoint` will not be saved, which it is only in a new talosconfig context. Refuses if no endpoint of a
 * directory answers, because a success would leave a talosconfig that no other command can use.
 */
export async function checkGivenEndpoints(
  { environment }: Invocation,
  { store, files }: OpenedTarget,
  view: ClusterView,
): Promise<void> {
  const given = view.givenEndpoints;
  if (given === undefined) return;
  const isDirectory = store.directory !== undefined;
  const file = { text: (await files.read()).talosconfig, path: files.path('talosconfig') };
  if (isDirectory && adminContextOf({ ...file, knownCas: await knownCas(store) }) === undefined) return;
  const stored = await storedEndpoints(store).catch((): string[] => []);
  if (given.every((each) => stored.includes(addressOfEndpoint(each)))) return;
  const edit = endpointsEdit(store, given);
  if (isDirectory && (await isOnlyWayIn(view, await store.endpoints().catch(() => [])))) {
    const problem = `no stored endpoint answers, and --endpoint does not change an existing talosconfig`;
    throw new CliError('refused', problem, `Update ${edit}`);
  }
  printLine(environment.stderr, `warning: --endpoint applies to this command only. To keep it, update ${edit}`);
}

async function isOnlyWayIn(view: ClusterView, stored: readonly string[]): Promise<boolean> {
  // Credentials can also be issued offline. If the given endpoints fail too, the command reports that when it matters.
  await view.machines().catch(() => undefined);
  if (view.session.network.nodes.size === 0) return false;
  const answers = await Promise.all(stored.map((address) => askEndpoint(view, address)));
  return answers.every(({ known }) => !known);
}
