import { sourceName, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { RotationRequest } from '../../operations/request.ts';
import { withSource } from '../../operations/source/request.ts';
import { type Invocation, text } from '../command.ts';
import { commandFor, type Target } from '../open-target.ts';
import { checkSameSource, readSource } from './read.ts';

/** Applies `--to` to a request. If there is nothing to rotate, it prints that and returns nothing. */
export async function requestWithSource(
  invocation: Invocation,
  cluster: Target,
  request: RotationRequest,
  underWay: TalosOperation | undefined,
): Promise<RotationRequest | undefined> {
  const given = text(invocation.options, 'to');
  if (given === undefined) return request;
  if (underWay !== undefined) {
    await checkSameSource(invocation, cluster, given, underWay);
    // The first run skipped the named secrets that did not differ.
    const isSame = targetsOfOperation(underWay).every((target) => request.targets?.includes(target));
    return isSame ? { ...request, targets: undefined } : request;
  }
  const source = await readSource(invocation, cluster, given);
  const resolved = await withSource({ store: cluster.store, clock: invocation.environment.clock }, request, source);
  if (resolved !== undefined) return resolved;
  const what = request.targets === undefined ? 'every secret' : 'these secrets';
  await invocation.output.result(
    { end: 'unchanged', source: sourceName(source) },
    `Nothing to rotate: Ichor's bundle already has ${what} of ${sourceName(source)}.\n` +
      `To compare the nodes with it, run: ${commandFor(invocation, cluster, 'cluster status --check')}`,
  );
  return undefined;
}
