import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { SKIP_RESTART_ANNOTATION } from '../../api/v1alpha1/index.ts';
import { run } from '../support/run.ts';
import { succeeded } from '../talos/clients.ts';
import { waitFor } from '../talos/wait.ts';
import { toolPath } from '../tools/tools.ts';
import type { IchorProcess } from './ichor-process.ts';

/** Vault's own CLI, in its pod, where it has the address and a token. */
const VAULT = 'vault() { kubectl -n apps exec vault-0 -- vault "$@"; }';

/** Waits until a rotation blocks for the restarts that it has left to the owner. Returns the workloads that it names. */
export async function untilAwaited(ichor: IchorProcess, timeoutMs: number): Promise<string[]> {
  const names = () => /waiting for their owners to restart (.*)\n/.exec(ichor.output())?.[1];
  await waitFor(
    "the wait for the owner's restarts",
    timeoutMs,
    () => !!names() || ichor.child.exitCode !== null,
    1_000,
  );
  expect(names(), ichor.output().slice(-2_000)).toBeDefined();
  return names()
    .match(/[\w-]+\/[\w./-]*\w/g)
    .sort();
}

/** Pastes a printed command into a shell that has the credentials of the cluster directory. */
export async function runAsPrinted(directory: string, command: string): Promise<void> {
  const env = {
    KUBECONFIG: join(directory, 'kubeconfig'),
    TALOSCONFIG: join(directory, 'talosconfig'),
    PATH: `${dirname(toolPath('kubectl'))}:${dirname(toolPath('talosctl'))}:${process.env.PATH}`,
  };
  process.stderr.write(`$ ${command}\n`);
  succeeded(command, await run('sh', ['-c', `${VAULT}\n${command}`], { env, timeoutMs: 120_000 }));
}

/** Lets a rotation continue without the restart of `namespace/Kind/name`, with the annotation that it printed. */
export async function annotateAsPrinted(directory: string, printed: string, owner: string): Promise<void> {
  const [, annotation] = / {2}kubectl -n \S+ annotate \S+ (\S+=for-.*)$/m.exec(printed) ?? [];
  expect(annotation, printed.slice(-2_000)).toBeDefined();
  const [namespace, kind, name] = owner.split('/');
  await runAsPrinted(directory, `kubectl -n ${namespace} annotate ${kind.toLowerCase()}/${name} ${annotation}`);
}

/** Removes the skip annotations that let a rotation continue. */
export async function removeAnnotations(directory: string, owners: readonly string[]): Promise<void> {
  for (const [namespace, kind, name] of owners.map((owner) => owner.split('/')))
    await runAsPrinted(
      directory,
      `kubectl -n ${namespace} annotate ${kind.toLowerCase()}/${name} ${SKIP_RESTART_ANNOTATION}-`,
    );
}
