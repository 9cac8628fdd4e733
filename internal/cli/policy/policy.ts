import { resolve } from 'node:path';
import { stringify } from 'yaml';
import { readLimited, readProblem } from '../../../pkg/files/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { decodeText, parseYaml } from '../../../pkg/yaml/index.ts';
import { approveRevision, getPolicy, listPolicies } from '../../operations/policy/approve.ts';
import { exportSeeds, importSeeds } from '../../operations/policy/seeds.ts';
import { connectManagement, type ObjectName } from '../../store/kubernetes/index.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, text } from '../command.ts';
import { countOption } from '../count-option.ts';
import type { ExitName } from '../exit-codes.ts';
import { managementOptions, withAdvice } from '../kubernetes/select-cluster.ts';
import { statusText } from './status-text.ts';

const MAX_IMPORT_BYTES = 1024 * 1024;

async function onPolicy<T>(
  invocation: Invocation,
  work: (client: KubeClient, at: ObjectName) => Promise<T>,
): Promise<T> {
  using management = await connectManagement(managementOptions(invocation));
  try {
    return await work(management.client, { namespace: management.namespace, name: invocation.argument ?? '' });
  } catch (error) {
    throw await withAdvice(error, invocation, management);
  }
}

/** `ichor policy status` */
export async function policyStatus(invocation: Invocation): Promise<ExitName> {
  const { namespace, policies } = await onPolicy(invocation, async (client, at) => ({
    namespace: at.namespace,
    policies: at.name === '' ? await listPolicies(client, at.namespace) : [await getPolicy(client, at)],
  }));
  await invocation.output.result(
    { policies: policies.map(({ metadata, status }) => ({ name: metadata.name, ...status })) },
    statusText(namespace, policies, invocation.environment.clock.now()),
  );
  return 'ok';
}

/** `ichor policy approve` */
export async function policyApprove(invocation: Invocation): Promise<ExitName> {
  const { options, output } = invocation;
  const approval = { revision: countOption(options, 'revision', 1e9), force: flag(options, 'force') };
  const { name, pair } = await onPolicy(invocation, (client, at) => approveRevision(client, at, approval));
  await output.result(
    { cluster: name, revision: pair?.revision, checkValue: pair?.checkValue },
    `Approved revision ${pair?.revision} on ${name} (key check value ${pair?.checkValue}).`,
  );
  return 'ok';
}

/** `ichor seed export` */
export async function seedExport(invocation: Invocation): Promise<ExitName> {
  const list = await onPolicy(invocation, exportSeeds);
  await invocation.output.verbatim(list, stringify(list, { lineWidth: 0, version: '1.1' }));
  return 'ok';
}

/** `ichor seed import` */
export async function seedImport(invocation: Invocation): Promise<ExitName> {
  const exported = await readInput(invocation);
  const imported = await onPolicy(invocation, (client, at) => importSeeds(client, at, exported));
  const lines = [
    ...imported.revisions.map((revision) => `Imported seed bundle ${revision}.`),
    ...imported.reports.map((member) => `Imported the report of ${member}.`),
  ];
  await invocation.output.result(imported, lines.join('\n') || 'Nothing new.');
  return 'ok';
}

async function readInput({ options, environment }: Invocation): Promise<unknown> {
  const file = text(options, 'file');
  if (file === undefined) throw new CliError('usage', '--file is required', 'Use -f - to read standard input.');
  const where = file === '-' ? 'standard input' : resolve(environment.workingDirectory, file);
  const bytes = await readLimited(file === '-' ? environment.stdin() : where, MAX_IMPORT_BYTES).catch(
    (cause: unknown) => {
      throw new CliError('usage', `${where} ${readProblem(cause)}`, undefined, cause);
    },
  );
  try {
    return parseYaml(decodeText(bytes));
  } catch (cause) {
    throw new CliError('usage', `${where}: ${(cause as Error).message}`, undefined, cause);
  }
}
