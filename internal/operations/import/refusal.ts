import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { splitAddress } from '../../../pkg/net/index.ts';
import { isClockError, isValidityError, isWithheldError, isWrongNameError } from '../../../pkg/talos/errors.ts';
import { isTalosError } from '../../../pkg/talos/index.ts';
import { PRINTED_TALOSCONFIG } from '../../rotation/remedies/remedy.ts';
import { OperationError } from '../error.ts';
import type { ImportTarget } from './target.ts';

/** The bundle that an import connects with, in place of the talosconfig's certificate. */
interface Given {
  readonly bundle: SecretsBundle;
  readonly path: string;
  readonly mismatch: (detail: string) => Error;
}

/** How to import a cluster whose talosconfig Node.js cannot present. talosctl can. */
export function importFromConfig([endpoint = 'NODE']: readonly string[]): string {
  return `import the config of a control plane: talosctl -n ${splitAddress(endpoint, 0).host} get machineconfig v1alpha1 -o yaml | ichor cluster import --secrets -`;
}

/** Rewrites a TLS trust error to say whether the talosconfig or the bundle is at fault. Other errors are unchanged. */
export function explainRefusal(
  error: unknown,
  { trust, credentials, endpoints }: ImportTarget['context'],
  given?: Given,
): unknown {
  if (given === undefined && isTalosError(error) && isWithheldError(error)) {
    const advice = `Nothing was written. Ichor needs the Talos CA's key to connect. Pass the bundle with --secrets, or ${importFromConfig(endpoints)}`;
    return new OperationError('refused', error.message, advice, error);
  }
  if (!isTalosError(error, 'untrusted-server', 'untrusted-client') || isWrongNameError(error)) return error;
  if (given === undefined) {
    if (error.kind === 'untrusted-server' && !isValidityError(error)) {
      const advice = `This talosconfig does not trust the node's CA. It is out of date or for another cluster. ${PRINTED_TALOSCONFIG} Nothing was written.`;
      return new OperationError('unreachable', error.message, advice, error);
    }
    const isRejected = error.kind === 'untrusted-client' && !isClockError(error);
    if (!isRejected) return error;
    // Replace the usual advice for a rejected certificate, which needs a cluster directory. An import has none yet.
    const until = new Date(credentials.certificate.notAfter).toISOString();
    const advice = `The node rejects the certificate in the talosconfig, which is valid until ${until}. Use a current talosconfig, or pass the bundle with --secrets. Nothing was written.`;
    return new OperationError('unreachable', error.message, advice, error);
  }
  if (isValidityError(error)) return error;
  const agree = trust.some(({ fingerprint }) => fingerprint === given.bundle.talos.certificate.fingerprint);
  if (!agree) return given.mismatch(error.message);
  return new OperationError(
    'refused',
    `${given.path} is not the bundle of this cluster: ${error.message}`,
    `The talosconfig has the same CA as the file. Either both are out of date, or its endpoint leads to another cluster. ${PRINTED_TALOSCONFIG} Nothing was written.`,
    error,
  );
}
