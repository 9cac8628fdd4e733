import { basename } from 'node:path';
import { parseTalosconfig } from '../../pkg/talos/index.ts';
import type { ClusterIdentity, ClusterView } from '../operations/cluster-view.ts';
import { CliError } from './cli-error.ts';
import { flag, type Invocation } from './command.ts';
import type { OpenedTarget } from './open-target.ts';

/**
 * Builds the heading of every plan and prompt, such as `Cluster prod (https://192.0.2.1:6443)`. If `view` is absent or
 * no control plane responds, the heading has the stored name and Talos endpoints.
 */
export async function clusterHeading(target: OpenedTarget, view?: ClusterView): Promise<string> {
  const { name, endpoint } = await clusterIdentity(target, view);
  return `Cluster ${name} (${endpoint ?? 'endpoint unknown'})${target.kind === 'controller' ? `, ${target.location}` : ''}`;
}

/** The name and the endpoint in that heading. */
export async function clusterIdentity(target: OpenedTarget, view?: ClusterView): Promise<ClusterIdentity> {
  return (await view?.identity().catch(() => undefined)) ?? (await storedIdentity(target));
}

async function storedIdentity(target: OpenedTarget): Promise<ClusterIdentity> {
  if (target.kind === 'controller')
    return { name: target.store.name, endpoint: target.resource.spec.endpoints.join(', ') };
  try {
    const { context } = parseTalosconfig(await target.store.readTalosconfig(), 'talosconfig');
    return { name: context, endpoint: (await target.store.endpoints()).join(', ') };
  } catch {
    // Fall back to the directory name. A command that needs the talosconfig reports a missing or invalid one itself.
    return { name: basename(target.directory), endpoint: undefined };
  }
}

/** Asks a yes-or-no question unless `--yes` is set. Errors: `declined` if there is no terminal. */
export async function confirm(
  { options, environment, output }: Invocation,
  heading: string,
  question: string,
): Promise<boolean> {
  if (flag(options, 'yes')) return true;
  if (environment.ask === undefined) {
    throw new CliError(
      'declined',
      'cannot ask for confirmation without a terminal',
      'Use --yes to skip the prompt. Nothing was changed.',
    );
  }
  if (await environment.ask.confirm(`${heading}: ${question}`)) return true;
  output.say('Nothing was changed.');
  return false;
}
