import { expect, it } from 'vitest';
import { apiAnswers } from '../../support/api-answers.ts';
import { RELEASES } from '../../support/released-ichor.ts';
import { aLab, bindWebRole, CURRENT, SLOWER_RESTARTS } from './released-lab.ts';

/**
 * The commands that each release added, in an order in which they can run. Each exits with 0 unless it names a code. A
 * second code is that of the releases up to 0.13.0.
 */
const COMMANDS_SINCE = {
  fa625ab: [],
  '049db94': [
    'cluster rotate-key --all --dry-run',
    ['cluster rotate-key', 3],
    ['cluster rotate-key --key nothing', 2],
    'config apply --dry-run',
    'config apply --yes',
    'etcd backup now',
    'etcd backup list',
    'cluster rotate-key --key service-account --yes --settle 1s --restart-workloads',
    'cluster rotate-key --key service-account --if-older-than 1h',
    'cluster credentials',
    'cluster status --check',
    'operation get',
    'operation explain',
  ],
  ef8b4d6: [
    'cluster rotate --all --compromised --dry-run',
    ['cluster rotate --all --exclude-node nobody --dry-run', 4, 0],
    ['cluster rotate', 2],
    ['cluster rotate --all', 3],
    'cluster access',
    'cluster clients',
    'etcd reencrypt --dry-run',
    'cluster rotate --only talos-token --compromised --yes',
    'operation list',
  ],
  '6e3ba07f': [['cluster rotate --to missing.yaml --dry-run', 6], 'cluster status --metrics-file ../status.prom'],
  // Expect exit code 11 (check failed), because the leak response above replaced only one secret.
  '746c4618': [['cluster status --check', 11]],
  '81c49665': [],
  eb35aefc: [
    'cluster rotate --all --restart-policy needed --skip-workload kube-system/coredns --ignore-storage all --dry-run',
    ['cluster rotate --only kubernetes --skip-workload apps/missing --yes', 4],
    'cluster rotate --all --restart-policy system --dry-run',
  ],
  '1b907d97': ['config apply --dry-run --timeout 1h'],
  ecaa2f9f: [],
  '9e5bbeb2': ['cluster rotate --only etcd --reboots needed --dry-run'],
  e8d73b15: [
    'cluster rotate --only etcd --drain-timeout 10m --dry-run',
    'cluster bundle-export --to ../export.yaml',
    'cluster status',
  ],
  '0415cc5f': [],
  '9b27621d': ['operation list lab'],
  e077bdcd: [],
  a96cfd8b: [],
  '88ad189d': [],
  '5c4021a4': [],
  '01578646': [],
  c3189613: [],
};

/** Every field of a JSON value with its type, such as `.status.stage: string`. */
function fieldsOf(value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldsOf(item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [`${path}: ${typeof value}`];
  return Object.entries(value).flatMap(([key, item]) => fieldsOf(item, `${path}.${key}`));
}

/** A run has these fields only if a read of a server or its log fails, or a wait lasts a minute. Unit tests cover them. */
const BY_CHANCE = /\.(history\[\]\.subject\.(component|error)|clients\.(gaps\[\]|problem)): string$/;

export const missingFrom = (now: string[], before: string[]) =>
  [...new Set(before)].filter((item) => !now.includes(item) && !BY_CHANCE.test(item));

/**
 * What a rotation without a restart policy has lost since 0.14.0. Its spec stores no policy, and `needed` restarts the
 * lab's web server, which therefore has no step for its owner.
 */
const BY_DEFAULT_POLICY = /\.(operation\.spec\.restartWorkloads|plan\.workloads\[\]\.step): string$/;

/** The advice to resume, which up to 0.14.0 was also in the answer to a resume if the engine had recorded the pause. */
const ADVICE_OF_PAUSE = /^\.operation\.(advice|remedies\[\])/;

/** The fields of an earlier answer to a request that the current answer lacks, other than on purpose. */
export function lostFields(request: string, now, before: unknown) {
  const hasNoPolicy = /^cluster rotate(?!.* --restart-)|^(CA|key) plan$/.test(request);
  const endsPause = request === 'ContinueOperation' && now.operation.reason === 'PausedByUser';
  return missingFrom(fieldsOf(now), fieldsOf(before)).filter(
    (field) => !(hasNoPolicy && BY_DEFAULT_POLICY.test(field)) && !(endsPause && ADVICE_OF_PAUSE.test(field)),
  );
}

/** Runs the commands of a release and of all earlier ones with both programs, and compares the answers. */
export function sameAnswers(commit: (typeof RELEASES)[number], released: () => string): void {
  it.concurrent(`gives the same exit codes and JSON fields as release ${commit}, in the CLI and the API`, async () => {
    const options = commit === '049db94' ? SLOWER_RESTARTS : [];
    // A release cannot read what a later one has stored, so each has its own lab.
    await using theirs = await aLab(...options);
    await using ours = await aLab(...options);
    await Promise.all([theirs, ours].map(bindWebRole));
    const differences = [];
    const commands = RELEASES.slice(0, RELEASES.indexOf(commit) + 1).flatMap((each) => COMMANDS_SINCE[each]);
    for (const command of commands) {
      const [line, code = 0, oldCode = code] = [command].flat();
      const earlierCode = RELEASES.indexOf(commit) <= RELEASES.indexOf('a96cfd8b') ? oldCode : code;
      const [before, now] = await Promise.all([theirs.ask(released(), line), ours.ask(CURRENT, line)]);
      if (before.code !== earlierCode || now.code !== code)
        differences.push(`${line}: exit codes ${before.code} and ${now.code}: ${before.stderr}${now.stderr}`);
      differences.push(...lostFields(line, now.json, before.json).map((each) => `${line}: ${each}`));
    }

    const [before, now] = await Promise.all([
      apiAnswers(released(), { directory: theirs.directory, commit }),
      apiAnswers(CURRENT, { directory: ours.directory, commit }),
    ]);
    for (const call in before)
      differences.push(...lostFields(call, now[call], before[call]).map((each) => `${call}: ${each}`));
    expect(differences).toEqual([]);
  }, 900_000);
}
