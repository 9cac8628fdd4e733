import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { REGISTRATION_NAME } from '../store/files/layout.ts';
import { OperationError } from './error.ts';
import { readPrivateFile, writePrivateFile } from './handoff/private-file.ts';

const Name = z.string().regex(/^[a-z0-9][a-z0-9.-]*$/);
const Registration = z.object({ context: z.string(), namespace: Name, name: Name, uid: z.string() });

/** The TalosCluster that a cluster directory was registered as. */
export type Registration = z.infer<typeof Registration>;

export function isRegistered(directory: string): boolean {
  return existsSync(join(directory, REGISTRATION_NAME));
}

export function writeRegistration(directory: string, registration: Registration): Promise<void> {
  return writePrivateFile(join(directory, REGISTRATION_NAME), `${JSON.stringify(registration, undefined, 2)}\n`);
}

/** Errors: `directory` if the file is damaged. To ignore it would select a bundle that may be outdated. */
export async function readRegistration(directory: string): Promise<Registration> {
  const path = join(directory, REGISTRATION_NAME);
  try {
    return Registration.parse(JSON.parse((await readPrivateFile(path))?.trim() ?? ''));
  } catch {
    const problem = `${path} is not readable JSON with a TalosCluster's context, namespace, name and uid`;
    throw new OperationError('directory', problem, registrationAdvice(directory));
  }
}

/** How to select the controller explicitly, and how to return to the directory. */
export function registrationAdvice(directory: string, registration?: Registration): string {
  const { namespace = 'NAMESPACE', name = 'NAME' } = registration ?? {};
  return `To select the controller, use -n ${namespace} --cluster ${name} in its kubeconfig context. If no controller manages this cluster any more, delete ${join(directory, REGISTRATION_NAME)}.`;
}

/** The warning for a command that uses a registered directory's own files. */
export async function registeredWarning(directory: string): Promise<string> {
  const advice = registrationAdvice(directory, await readRegistration(directory).catch(() => undefined));
  return `${directory} was registered with a controller, which does not update it, so its keys may be outdated. ${advice}`;
}
