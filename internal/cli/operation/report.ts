import { createReadStream } from 'node:fs';
import { basename, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { messageOf } from '../../../pkg/errors/index.ts';
import { parseCertificates } from '../../../pkg/pki/index.ts';
import { createReport } from '../../operations/report/report.ts';
import { verifyReport } from '../../operations/report/signature.ts';
import { certificateStatuses } from '../../operations/status/status.ts';
import { readEvidence } from '../../store/evidence.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { openTarget, refuseOptions } from '../open-target.ts';
import { withNotesOn } from '../output.ts';
import { namedOperation } from './named-operation.ts';

const MAX_FILE_MIB = 16;
const HOW = { bundle: true, names: 'operation', readOnly: true } as const;

/** `ichor operation report` */
export async function reportOperation(invocation: Invocation): Promise<ExitName> {
  const { argument, options, environment } = invocation;
  if (options.verify !== undefined) return verify(invocation);
  refuseOptions(options, ['caFile', 'caFingerprint'], 'needs --verify');
  const output = withNotesOn(environment.stderr, invocation.output);
  await using target = await openTarget({ ...invocation, output }, HOW);
  const cluster =
    target.kind === 'directory' ? basename(target.directory) : `${target.store.namespace}/${target.store.name}`;
  // A report outlives its operation, which may have had the cluster's name.
  const stored = argument === undefined ? undefined : await readEvidence(target.store, argument);
  const name = stored?.operation ?? (await namedOperation(invocation, target));
  const { clock, version, stdout } = environment;
  const { json, html } = await createReport({ store: target.store, clock }, { name, cluster, ichorVersion: version });
  stdout.write(text(options, 'format') === 'html' ? html : json);
  return 'ok';
}

async function verify(invocation: Invocation): Promise<ExitName> {
  if (invocation.argument !== undefined) throw new CliError('usage', '--verify takes one file and no operation name');
  const { caFingerprint, signedAt } = await verifyReport(
    await readOption(invocation, 'verify'),
    await trustedCas(invocation),
  );
  invocation.output.say(
    `The report is valid. It was signed at ${signedAt} under the CA with SHA-256 ${caFingerprint}.`,
  );
  return 'ok';
}

async function trustedCas(invocation: Invocation): Promise<string[]> {
  const { options, environment } = invocation;
  if (options.caFingerprint !== undefined) {
    refuseOptions(options, ['caFile'], 'cannot be combined with --ca-fingerprint');
    const fingerprint = String(options.caFingerprint).replaceAll(':', '').toLowerCase();
    if (!/^[0-9a-f]{64}$/.test(fingerprint))
      throw new CliError('usage', '--ca-fingerprint must be 64 hexadecimal digits');
    return [fingerprint];
  }
  if (options.caFile !== undefined) {
    return parseCertificates((await readOption(invocation, 'caFile')).toString(), '--ca-file').map(
      ({ fingerprint }) => fingerprint,
    );
  }
  await using target = await openTarget(invocation, { ...HOW, readOnly: false }).catch((cause: unknown) => {
    const advice = 'Pass --ca-file or --ca-fingerprint, or select the cluster with --dir or --cluster.';
    throw new CliError('usage', `no CA to verify against: ${messageOf(cause)}`, advice, cause);
  });
  return certificateStatuses((await target.store.readState()).bundle, environment.clock.now()).map(
    ({ fingerprint }) => fingerprint,
  );
}

async function readOption({ options, environment }: Invocation, name: string): Promise<Buffer> {
  const path = resolve(environment.workingDirectory, String(options[name]));
  const limit = MAX_FILE_MIB * 2 ** 20;
  const bytes = await buffer(createReadStream(path, { end: limit })).catch((cause: unknown) => {
    throw new CliError('usage', `cannot read ${path}: ${messageOf(cause)}`);
  });
  if (bytes.length > limit) throw new CliError('usage', `${path} is larger than ${MAX_FILE_MIB} MiB`);
  return bytes;
}
