import { checkAdmitted } from '../../operations/admission/ways-out.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { acknowledgeHandoff } from '../../operations/handoff/handoff.ts';
import { checkWayBack } from '../../operations/handoff/way-back.ts';
import { findOperation } from '../../operations/operations.ts';
import { kubectlAcknowledge } from '../../store/kubernetes/index.ts';
import { readHandOff } from '../../store/owner-steps.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation } from '../command.ts';
import { clusterHeading } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import type { RegisteredCluster } from '../kubernetes/open-registered.ts';
import { commandFor, remedyCommands } from '../open-target.ts';
import { handOffLines } from './hand-off-text.ts';

/**
 * Acknowledges the hand-off without issuing credentials, for a user who may not read the bundle Secret. It always asks
 * first: if nobody has the new credentials, everyone loses access to the cluster.
 */
export async function acknowledgeOnly(invocation: Invocation, cluster: RegisteredCluster): Promise<ExitName> {
  const { environment, options, output } = invocation;
  const operation = await findOperation(cluster.store, undefined);
  const { metadata, status } = operation;
  const ports = { store: cluster.store, connections: await environment.connections(), clock: environment.clock };
  using view = createClusterView(ports);
  await checkAdmitted({ kind: 'credentials', action: 'acknowledge', operation }, { ...ports, view });
  await checkWayBack(cluster.store, operation, remedyCommands(invocation, cluster));
  for (const line of handOffLines(invocation, cluster, await readHandOff(cluster.store, operation), 'unwritten'))
    output.say(line);
  const problem = `you may not read the Secret ${cluster.resource.spec.bundleSecretRef.name}, so Ichor cannot issue credentials to you`;
  const advice = `An administrator gets them with: ${commandFor(invocation, cluster, 'cluster credentials')}`;
  if (environment.ask === undefined || flag(options, 'merge')) {
    const command = kubectlAcknowledge(cluster.store, metadata.name, status);
    throw new CliError(
      'refused',
      problem,
      `${advice}\nThen complete the hand-off with: ${command}\nNothing was changed.`,
    );
  }
  output.say(`Note: ${problem}. ${advice}`);
  const question = 'Has an administrator saved the new credentials? The old ones will stop working.';
  if (!(await environment.ask.confirm(`${await clusterHeading(cluster)}: ${question}`))) {
    output.say('Nothing was changed.');
    return 'declined';
  }
  await acknowledgeHandoff(cluster.store, metadata.name);
  await output.result(
    { directory: cluster.directory, files: [], merged: [] },
    'Hand-off complete. The controller continues.',
  );
  return 'ok';
}
