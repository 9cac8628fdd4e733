import { type Command, KUBERNETES_OPTIONS, OUTPUT_OPTION } from '../command.ts';

const POLICY = { name: '<POLICY>', summary: 'name of the RotationPolicy' };

/** `ichor policy` and `ichor seed` */
export const POLICY_COMMANDS: readonly Command[] = [
  {
    path: ['policy', 'status'],
    summary: 'show what rotation policies are doing on each cluster',
    argument: { name: '[POLICY]', summary: 'name of the RotationPolicy (default: all in the namespace)' },
    options: [...KUBERNETES_OPTIONS, OUTPUT_OPTION],
    run: async (invocation) => (await import('../policy/policy.ts')).policyStatus(invocation),
  },
  {
    path: ['policy', 'approve'],
    summary: 'let the Active of a pair start to use its new key',
    argument: POLICY,
    options: [
      { flags: '--revision <number>', summary: 'fail unless this is the pending revision' },
      { flags: '--force', summary: 'approve although the Standby has not reported Prepared' },
      ...KUBERNETES_OPTIONS,
      OUTPUT_OPTION,
    ],
    run: async (invocation) => (await import('../policy/policy.ts')).policyApprove(invocation),
  },
  {
    path: ['seed', 'export'],
    summary: "print a pair's seed bundles and this side's report; they hold no key",
    argument: POLICY,
    options: [...KUBERNETES_OPTIONS, OUTPUT_OPTION],
    run: async (invocation) => (await import('../policy/policy.ts')).seedExport(invocation),
  },
  {
    path: ['seed', 'import'],
    summary: 'add what the other side of a pair exported',
    argument: POLICY,
    options: [
      { flags: '-f, --file <file>', summary: 'the export, or - for standard input (required)', completes: 'file' },
      ...KUBERNETES_OPTIONS,
      OUTPUT_OPTION,
    ],
    run: async (invocation) => (await import('../policy/policy.ts')).seedImport(invocation),
  },
];
