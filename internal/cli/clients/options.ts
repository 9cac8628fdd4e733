import { CLIENT_SPEC_FIELDS } from '../../../api/v1alpha1/clients.ts';
import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import { CliError } from '../cli-error.ts';
import { list, type OptionValues, text } from '../command.ts';
import { secondsOf } from '../duration.ts';

type ClientSpec = Pick<OperationSpec, keyof typeof CLIENT_SPEC_FIELDS>;

/** The spec fields set by `CLIENT_OPTIONS` and `KEEP_TRUSTED_OPTION`. Errors: `usage`. */
export function clientOptionsOf(options: OptionValues): ClientSpec {
  const wait = text(options, 'waitForClients');
  const waived = list(options, 'waiveClient');
  const kept = list(options, 'keepTrusted');
  const spec: ClientSpec = {
    ...(wait !== undefined && { waitForClientsSeconds: wait === '0' ? 0 : secondsOf('--wait-for-clients', wait) }),
    ...(waived && { waivedClients: waived }),
    ...(kept && { keepTrusted: kept.map((fingerprint) => fingerprint.toLowerCase()) }),
  };
  if (!CLIENT_SPEC_FIELDS.waitForClientsSeconds.safeParse(spec.waitForClientsSeconds).success)
    throw new CliError('usage', '--wait-for-clients: expected at most a year');
  if (!CLIENT_SPEC_FIELDS.waivedClients.safeParse(waived).success || waived?.some((name) => !name.includes('/')))
    throw new CliError(
      'usage',
      '--waive-client: expected at most 200 names, each USER/PROGRAM or USER/PROGRAM@ADDRESS',
    );
  if (!CLIENT_SPEC_FIELDS.keepTrusted.safeParse(spec.keepTrusted).success)
    throw new CliError('usage', '--keep-trusted: expected the 16 hex digits that ichor cluster access shows');
  return spec;
}
