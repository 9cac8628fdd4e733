import { resolve } from 'node:path';
import { type Rehearsal, readRehearsal } from '../../../lab/index.ts';
import type { LiveNode } from '../../../lab/rehearsal.ts';
import { createClusterView } from '../../../operations/cluster-view.ts';
import { CliError, explainError } from '../../cli-error.ts';
import { flag, type Invocation, text } from '../../command.ts';
import { credentialsOf, openCluster } from '../../open-cluster.ts';

/**
 * Reads `--from`, or returns `undefined` without it. Errors: `usage` if an option that requires `--from` is given
 * without it.
 */
export async function rehearsalOf(invocation: Invocation): Promise<Rehearsal | undefined> {
  const { options, environment } = invocation;
  const from = text(options, 'from');
  if (from === undefined) {
    if (options.replaceKeys !== undefined)
      throw new CliError(
        'usage',
        `--${options.replaceKeys ? '' : 'no-'}replace-keys needs --from: a new lab has new keys`,
      );
    if (text(options, 'identity') !== undefined)
      throw new CliError(
        'usage',
        '--identity needs --from: the secrets of a new lab are not encrypted',
        'Add --from PATH or omit --identity. Nothing was changed.',
      );
    return undefined;
  }
  return readRehearsal({
    from: resolve(environment.workingDirectory, from),
    replaceKeys: options.replaceKeys !== false,
    credentials: await credentialsOf(invocation),
    liveNodes: flag(options, 'offline') ? undefined : () => liveNodesOf(invocation, from),
  });
}

/** Reads the name, config and version of every node. Changes nothing on the cluster. */
async function liveNodesOf(invocation: Invocation, dir: string): Promise<LiveNode[]> {
  const { options, environment, output } = invocation;
  try {
    await using cluster = await openCluster({ ...invocation, options: { ...options, dir } }, { bundle: true });
    using view = createClusterView({
      store: cluster.store,
      connections: await environment.connections(),
      clock: environment.clock,
    });
    return await Promise.all(
      (await view.machines()).map((machine) =>
        view.session.talos(machine, async (client) => ({
          name: machine.name,
          config: (await client.configuration('active')).config.expose(),
          talosVersion: (await client.version()).tag.replace(/(-[a-z]+\.\d+)?(?:[-+].*)?$/, '$1'),
        })),
      ),
    );
  } catch (error) {
    output.say(`warning: cannot read the running cluster: ${explainError(error).message}`);
    return [];
  }
}
