import { type CommandText, handoffToken, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { checkAdmitted } from '../admission/ways-out.ts';
import { auditUserAction } from '../audit.ts';
import { OperationError } from '../error.ts';
import type { CredentialFiles } from './credential-files.ts';
import {
  acknowledge,
  acknowledgeHandoff,
  type HandoffOptions,
  type IssuedCredentials,
  issueCredentials,
  offerCredentials,
} from './handoff.ts';
import { checkWayBack } from './way-back.ts';

/**
 * Issues credentials to a remote user, and returns them only once the audit entry is stored.
 * Errors: `refused` before the nodes trust the new CAs, or if the operation replaces no credentials.
 */
export async function downloadCredentials(
  options: HandoffOptions,
  operation: TalosOperation,
  user: string,
): Promise<Omit<IssuedCredentials, 'record'> & { readonly token: string }> {
  await checkAdmitted({ kind: 'credentials', action: 'download', operation }, options);
  const { record, ...issued } = await issueCredentials(options);
  await auditUserAction(options, operation, `${user} downloaded admin credentials`);
  // A user who has hung up gets no files.
  options.signal.throwIfAborted();
  await record();
  return { ...issued, token: handoffToken(operation.status.caRotation) };
}

/**
 * Acknowledges the hand-off for a remote user. A directory's own credential `files` are switched first.
 * Errors: `usage` for the token of another rotation, `refused` outside AwaitingCredentials.
 */
export async function confirmDownload(
  options: HandoffOptions,
  operation: TalosOperation,
  {
    token,
    user,
    files,
    commandText,
  }: {
    readonly token: string;
    readonly user: string;
    readonly files: CredentialFiles | undefined;
    readonly commandText: CommandText;
  },
): Promise<TalosOperation> {
  const { metadata, status } = operation;
  await checkAdmitted({ kind: 'credentials', action: 'acknowledge', operation }, options);
  if (token !== handoffToken(status.caRotation)) {
    throw new OperationError(
      'usage',
      `the hand-off token does not belong to operation ${metadata.name}`,
      'Download the credentials again.',
    );
  }
  await checkWayBack(options.store, operation, commandText);
  if (files === undefined) return acknowledgeHandoff(options.store, metadata.name, user);
  await offerCredentials(options, files);
  return acknowledge(options.store, files, metadata.name, user);
}
