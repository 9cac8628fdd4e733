import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { runOperator } from '../talos/operators.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { clusterForApplications, installVault, logsInToVault } from '../talos/real-applications.ts';
import { waitFor } from '../talos/wait.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { readAudit } from './ichor-process.ts';
import { removeAnnotations, runAsPrinted, untilAwaited } from './owner-restarts.ts';
import { expectCheckPasses } from './status-check.ts';
import { terminalIn } from './terminal.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['micromamba'], root: true, linux: true };
const VAULT = 'apps/StatefulSet/vault';

describeReal('a default CA rotation beside Vault', NEEDS, () => {
  const stack = new AsyncDisposableStack();
  const logins: boolean[] = [];
  let cluster: TalosCluster;
  let directory: OperatorDirectory;
  let ichor: ReturnType<typeof terminalIn>;
  let container: string;
  let awaited: string[];
  let stagesBeforeStep: string[];
  let code: number;
  let printed: string;

  const readContainer = async () =>
    succeeded('get', await cluster.kubectl('-n apps get pod vault-0 -o=jsonpath={..containerID}'.split(' ')));

  /** Skips the login that may be in flight. */
  async function nextLogin(): Promise<boolean> {
    const index = logins.length + 1;
    await waitFor('a login attempt', 120_000, () => logins.length > index);
    return logins[index];
  }

  beforeAll(async () => {
    cluster = stack.use(await clusterForApplications('vault'));
    directory = stack.use(await operatorDirectory(cluster));
    ichor = terminalIn(directory.path, stack);
    await installVault(cluster);
    const logIn = async (client) => void logins.push(await logsInToVault(cluster, client));
    stack.use(runOperator(() => join(directory.path, 'kubeconfig'), logIn));
    await waitFor('a login to Vault', 120_000, nextLogin);
    container = await readContainer();

    const rotation = ichor.start('cluster rotate-ca --yes --follow');
    awaited = await untilAwaited(rotation, 1_200_000);
    const [, command, seconds] = /For \S*vault, run (.*) \(.*after waiting (\d+) s/.exec(rotation.output()) ?? [];
    expect(command, rotation.output()).toBeDefined();
    await sleep(Number(seconds) * 1_000);
    stagesBeforeStep = readAudit(directory.path).map(({ stage }) => stage);
    await runAsPrinted(directory.path, command);

    code = await rotation.ended;
    printed = rotation.output();
    await directory.handBack();
  }, 2_400_000);

  afterAll(() => stack.disposeAsync(), 300_000);

  it('says in the plan that it will wait for Vault', () => {
    expect(printed).toMatch(/After the hand-off, the rotation waits until you restart .*: apps\/vault\./);
  });

  it('waits for Vault alone, before the switch', () => {
    expect(awaited).toEqual([VAULT]);
    expect(stagesBeforeStep).toContain('AwaitingCredentials');
    expect(stagesBeforeStep).not.toContain('Issuing');
  });

  it('completes after the printed step, without restarting Vault', async () => {
    expect(code).toBe(0);
    expect(await readContainer()).toBe(container);
  });

  it('leaves logins working', async () => {
    expect(await nextLogin()).toBe(true);
  });

  it('passes the check, also without the annotation, and the next plan waits again with it', {
    timeout: 960_000,
  }, async () => {
    await expectCheckPasses(directory.path, ['--dir', directory.path]);
    expect(await ichor.run('cluster rotate-ca --dry-run')).toMatch(
      /the rotation waits until you restart .*: apps\/vault\./,
    );
    await removeAnnotations(directory.path, [VAULT]);
    await expectCheckPasses(directory.path, ['--dir', directory.path]);
  });
});
