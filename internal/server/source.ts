import { RotationSource, sourceName } from '../../api/v1alpha1/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import { OperationError } from '../operations/error.ts';
import type { RotationRequest } from '../operations/request.ts';
import { withSource } from '../operations/source/request.ts';
import type { Admitted } from './access/gate.ts';

/**
 * Applies `source_secret` to a request. The operation is created with the controller's permissions, so this checks the
 * caller's access as the admission policy would. Errors: `usage`, `refused`, or PermissionDenied.
 */
export async function requestWithSource(
  { caller, cluster }: Admitted,
  request: RotationRequest,
  { sourceSecret: name, sourceFingerprint }: { readonly sourceSecret: string; readonly sourceFingerprint?: string },
  clock: Clock,
): Promise<RotationRequest> {
  if (name === '') return request;
  const { store, namespace, readSource } = cluster;
  if (readSource === undefined)
    throw new OperationError('usage', 'source_secret needs the controller', 'Use ichor cluster rotate --to FILE.');
  if (request.command !== 'rotate') throw new OperationError('usage', 'source_secret requires targets');
  const secretRef = { name };
  if (!RotationSource.safeParse({ secretRef }).success)
    throw new OperationError(
      'usage',
      `${JSON.stringify(name.slice(0, 64))} is not the name of a Secret`,
      `Name a Secret in ${namespace}, without its namespace.`,
    );
  await caller.authorize({ verb: 'get', group: '', resource: 'secrets', namespace });
  const source = { secretRef, bundle: await readSource(secretRef) };
  const resolved = await withSource({ store, clock }, request, source);
  if (resolved === undefined)
    throw new OperationError('refused', `the cluster's bundle already has these secrets of ${sourceName(source)}`);
  if (!sourceFingerprint || sourceFingerprint === resolved.rotation?.to?.fingerprint) return resolved;
  throw new OperationError(
    'refused',
    `${sourceName(source)} has changed`,
    'Review the plan again. Nothing was changed.',
  );
}
