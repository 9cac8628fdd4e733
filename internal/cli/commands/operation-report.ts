import { BUNDLE_OPTIONS, type Command, TARGET_OPTIONS } from '../command.ts';

/** `ichor operation report` */
export const operationReport: Command = {
  path: ['operation', 'report'],
  summary: 'print the signed audit report of a completed operation, or verify one',
  details:
    'With --ca-file or --ca-fingerprint, --verify needs no access to the cluster. Otherwise it trusts the CAs in the secrets bundle.',
  argument: { name: '[NAME]', summary: 'the operation or its cluster (default: the newest)' },
  options: [
    { flags: '--format <format>', summary: 'format of the report', choices: ['json', 'html'], default: 'json' },
    { flags: '--verify <file>', summary: 'check the signature of a JSON or HTML report', completes: 'file' },
    {
      flags: '--ca-file <file>',
      summary: 'with --verify: trust the CA certificates in this PEM file',
      completes: 'file',
    },
    { flags: '--ca-fingerprint <sha256>', summary: 'with --verify: trust the CA certificate with this fingerprint' },
    ...TARGET_OPTIONS,
    ...BUNDLE_OPTIONS,
  ],
  async run(invocation) {
    const { reportOperation } = await import('../operation/report.ts');
    return reportOperation(invocation);
  },
};
