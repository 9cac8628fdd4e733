import { sourceName, TARGETS, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { RotationRequest } from '../../operations/request.ts';
import { withSource } from '../../operations/source/request.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import type { OpenedTarget } from '../open-target.ts';
import { assessmentLines, closingAssessment } from '../status/findings.ts';
import { checkSameSource, type SourceReader } from './read.ts';

/** Applies `--to` to a request. If there is nothing to rotate, it prints that and returns nothing. */
export async function requestWithSource(
  invocation: Invocation,
  { cluster, read }: { readonly cluster: OpenedTarget; readonly read: SourceReader },
  request: RotationRequest,
  underWay: TalosOperation | undefined,
): Promise<RotationRequest | undefined> {
  const given = text(invocation.options, 'to');
  if (given === undefined) return request;
  if (underWay !== undefined) {
    await checkSameSource(invocation, { cluster, read }, given, underWay);
    // Accept extra targets on a resume: the first run dropped those that already matched the `--to` bundle.
    const isSame = targetsOfOperation(underWay).every((target) => request.targets?.includes(target));
    return isSame ? { ...request, targets: undefined } : request;
  }
  const source = await read(cluster, given);
  const resolved = await withSource({ store: cluster.store, clock: invocation.environment.clock }, request, source);
  if (resolved !== undefined) return resolved;
  const what = request.targets === undefined ? 'every secret' : 'these secrets';
  const assessment = await closingAssessment(invocation, cluster);
  const has = `Ichor's bundle already has ${what} of ${sourceName(source)}`;
  const lines = assessmentLines(invocation, cluster, assessment);
  const asked = request.targets ?? TARGETS;
  const isOpen = assessment.findings.some(
    ({ kind, targets }) => kind === 'Drift' || targets?.some((target) => asked.includes(target)),
  );
  if (isOpen) throw new CliError('refused', `${has}, but the nodes do not match it`, lines.join('\n'));
  if (request.rotation?.compromised)
    invocation.output.say('If the secrets have leaked again, rotate all of them with --compromised to another bundle.');
  await invocation.output.result(
    { end: 'unchanged', source: sourceName(source), ...assessment },
    lines.length === 0 ? `Nothing to rotate: ${has}.` : [`${has}.`, ...lines].join('\n'),
  );
  return undefined;
}
