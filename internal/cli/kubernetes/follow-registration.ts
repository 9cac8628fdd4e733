import { type Registration, readRegistration, registrationAdvice } from '../../operations/registration.ts';
import { loadKubeconfig } from '../../store/kubernetes/kubeconfig.ts';
import { CliError, explainError } from '../cli-error.ts';
import type { Invocation } from '../command.ts';
import { printLine } from '../output.ts';
import { openRegistered, type RegisteredCluster } from './open-registered.ts';
import { managementOptions } from './select-cluster.ts';

/** Opens the TalosCluster that a directory was registered as. Never falls back to the directory's own bundle. */
export async function followRegistration(
  invocation: Invocation,
  names: 'cluster' | 'operation',
  directory: string,
): Promise<RegisteredCluster> {
  const registration = await readRegistration(directory);
  const { namespace, name, uid } = registration;
  const { environment } = invocation;
  const fact = `${directory} is registered as TalosCluster ${namespace}/${name}`;
  const options = {
    ...invocation.options,
    namespace,
    cluster: name,
    context: await contextOf(invocation, registration),
  };
  // If NAME selected the directory ./NAME, it need not also be the name of the TalosCluster.
  const argument = names === 'cluster' && directory !== environment.workingDirectory ? undefined : invocation.argument;
  try {
    const cluster = await openRegistered({ ...invocation, argument, options }, names);
    if (cluster.resource.metadata.uid !== uid) {
      await cluster[Symbol.asyncDispose]();
      throw new CliError('directory', `the one in context ${cluster.context} has another UID`);
    }
    printLine(environment.stderr, `note: ${fact}, so this command uses the controller`);
    return { ...cluster, foundThrough: directory };
  } catch (error) {
    const { exit, message, advice } = explainError(error);
    const isAboutOperation = exit === 'not-found' && names === 'operation';
    if (exit === 'detached' || exit === 'internal') throw error;
    const code = exit === 'not-found' && !isAboutOperation ? 'directory' : exit;
    const lines = [...(exit === 'unreachable' && advice ? [advice] : []), registrationAdvice(directory, registration)];
    throw new CliError(code, `${fact}: ${message}`, lines.join('\n'), error);
  }
}

/** The recorded context, or `undefined` for the current one: a colleague's kubeconfig may name it differently. */
function contextOf(invocation: Invocation, { context }: Registration): Promise<string | undefined> {
  return loadKubeconfig({ ...managementOptions(invocation), context }).then(
    () => context,
    () => undefined,
  );
}
