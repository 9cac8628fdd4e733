import { KeyRotationSpec, type KeyTarget, keyTargetsOf } from '../../../api/v1alpha1/index.ts';
import { CliError } from '../cli-error.ts';
import { flag, list, type OptionValues, text } from '../command.ts';
import { secondsOf } from '../duration.ts';

/** For each field of the key rotation spec: its flag, the values that it accepts, and the key that it applies to. */
const FLAGS: Readonly<Record<string, readonly [flag: string, expected: string, target?: KeyTarget]>> = {
  provider: ['--provider', 'secretbox, aescbc, aesgcm or kms', 'etcd-encryption'],
  kms: ['--kms', 'NAME=unix:///@SOCKET or NAME=unix:///PATH, with three slashes', 'etcd-encryption'],
  resources: [
    '--resources',
    'at most 64 lower-case plural names, such as configmaps, widgets.example.com, *.apps or *.*',
    'etcd-encryption',
  ],
  keyName: ['--key-name', 'at most 63 letters, digits, dots, dashes and underscores', 'etcd-encryption'],
  retainKeys: ['--retain-keys', 'a number from 0 to 32', 'etcd-encryption'],
  keepRetiredKeys: ['--keep-retired-keys', 'a number from 1 to 32', 'etcd-encryption'],
  purgeHistory: ['--purge-history', 'no value', 'etcd-encryption'],
  rewrite: ['--rewrite-rate', 'a whole number above 0'],
  tokenOverlapSeconds: ['--token-overlap', 'at most a year', 'service-account'],
  oldTokens: ['--old-tokens', 'wait or invalidate', 'service-account'],
};

/** The fields of the key spec that were set on the command line. Errors: `usage`. */
export function readKeySpec(options: OptionValues): KeyRotationSpec {
  const read = <T>(name: string, convert: (given: string) => T): T | undefined => {
    const given = text(options, name);
    return given === undefined ? undefined : convert(given);
  };
  const rewrite = defined({
    backend: read('rewriter', (given) => (given === 'direct' ? 'Direct' : 'StorageVersionMigration')),
    perSecond: read('rewriteRate', Number),
  });
  const parsed = KeyRotationSpec.safeParse(
    defined({
      provider: text(options, 'provider') ?? read('kms', () => 'kms'),
      kms: read('kms', (given) => ({ name: given.split('=')[0], endpoint: given.slice(given.indexOf('=') + 1) })),
      resources: list(options, 'resources'),
      keyName: text(options, 'keyName'),
      retainKeys: read('retainKeys', Number),
      keepRetiredKeys: read('keepRetiredKeys', Number),
      purgeHistory: options.purgeHistory,
      awaitApproval: flag(options, 'approve') ? false : flag(options, 'awaitApproval') || undefined,
      rewrite: Object.keys(rewrite).length > 0 ? rewrite : undefined,
      tokenOverlapSeconds: read('tokenOverlap', (given) => secondsOf('--token-overlap', given)),
      oldTokens: read('oldTokens', (given) => (given === 'wait' ? 'Wait' : 'Invalidate')),
    }),
  );
  if (parsed.success) return parsed.data;
  const [name, expected] = FLAGS[String(parsed.error.issues[0]?.path[0])] ?? [];
  throw new CliError('usage', `${name}: expected ${expected}`);
}

/** Checks the key options of a new rotation. Errors: `usage` for a flag that would have no effect. */
export function checkNewRotation(spec: KeyRotationSpec, selector: string): void {
  if (spec.awaitApproval === false) throw new CliError('usage', '--approve: no key rotation is in progress');
  for (const [field, [name, , target]] of Object.entries(FLAGS)) {
    if (field in spec && target !== undefined && !keyTargetsOf(spec).includes(target)) {
      throw new CliError(
        'usage',
        `${name} applies to the ${target} key, which is not selected`,
        `Add ${selector} ${target} or --all.`,
      );
    }
  }
}

function defined(fields: Readonly<Record<string, unknown>>): object {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}
