import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeConfiguration } from '../../../internal/simulator/index.ts';
import { openBundle } from '../../../pkg/bundle/index.ts';
import { parseCommand } from '../../support/parse-command.ts';
import { createHands } from '../harness/operator/hands.ts';
import { createOperator } from '../harness/operator/operator.ts';

const SLICE_MS = 420_000;
const MOST_STEPS = 30;

/** The commands in an output that are ready to paste. */
function commandsIn(output) {
  return [...output.matchAll(/(?:: |^ +)ichor ((?:cluster|config|operation|etcd) [^\n]*)$/gm)].map(([, line]) => line);
}

/** Someone at a terminal, who knows only what Ichor prints. `log` has every command and its output. */
export function aDesk(cluster, isFrugal) {
  const log = [];

  /** Runs a command without prompts, and interrupts it after `forMs`. */
  async function ichor(line, forMs = SLICE_MS) {
    const { name } = await parseCommand(line.split(' '));
    const asks = /^(cluster rotate|config apply|operation (abort|retire-node))/.test(name);
    const flags = `${asks ? ' --yes' : ''}${name.startsWith('cluster rotate') ? ' --follow --settle 1s' : ''}`;
    const endsAt = cluster.world.clock.now() + forMs;
    const run = await cluster.run(`${line}${flags}`, () => cluster.world.clock.now() >= endsAt);
    const output = `${run.stderr}${run.stdout}`;
    if (line.includes('-o json')) return { ...run, output };
    log.push(`$ ichor ${line} => ${run.code}\n${output.slice(-1_500)}`);
    for (const command of commandsIn(output)) await parseCommand(command.replace(/[.;,] .*|\.$/, '').split(' '));
    return { ...run, output };
  }

  const terminal = {
    run: (args) => ichor(args.join(' ')),
    async configFor({ name: hostname, role, born }, args) {
      if (args === undefined) {
        const { bundle } = await openBundle(Buffer.from(cluster.read('secrets.yaml')), { path: 'secrets.yaml' });
        return writeConfiguration({ role, hostname, shape: 'typed', bundle });
      }
      writeFileSync(join(cluster.path, `${role}.yaml`), born);
      rmSync(join(cluster.path, 'join.yaml'), { force: true });
      await ichor(args.join(' '));
      return cluster.read('join.yaml');
    },
  };
  const hands = createHands(cluster.world, terminal);
  const operator = createOperator(hands, isFrugal);

  /** Does the next thing that Ichor asks for. Returns false when it asks for nothing. */
  async function step(tried) {
    const explained = await ichor('operation explain -o json');
    const { state = 'done', ...explanation } = explained.code === 0 ? JSON.parse(explained.stdout) : {};
    if (state === 'blocked') log.push(`blocked: ${explanation.message}\n${explanation.advice}`);
    if (state === 'blocked' && (await operator.help(explanation))) {
      await cluster.sleep(60_000);
      return true;
    }
    if (state !== 'done') {
      await follow(/resume with ichor (.*)$/m.exec((await ichor('operation explain')).output)?.[1], new Set());
      return true;
    }
    const status = await ichor('cluster status --check --expiry-days 0');
    return (
      status.code !== 0 &&
      follow(
        commandsIn(status.output).find((each) => !tried.has(each)),
        tried,
      )
    );
  }

  /** Runs a command. If it is refused, runs the first command that the refusal names, or adds the flag that it names. */
  async function follow(line, tried) {
    if (line === undefined || tried.has(line)) return false;
    tried.add(line);
    const { code, stderr } = await ichor(line);
    const refusal = code === 0 ? '' : stderr.slice(stderr.indexOf('error:'));
    const flag = /Otherwise use (--[a-z-]+)/.exec(refusal)?.[1];
    if (refusal.includes('Add a control plane') && (await hands({ action: 'add-control-plane', description: '' }))) {
      await cluster.sleep(120_000);
      tried.delete(line);
    }
    await follow(commandsIn(refusal)[0] ?? (flag && `${line} ${flag}`), tried);
    return true;
  }

  return {
    ichor,
    hands,
    log,
    follow: (line) => follow(line, new Set()),
    /** Follows Ichor's output until it asks for nothing more. */
    async settle() {
      const tried = new Set();
      for (let steps = 0; await step(tried); steps += 1)
        if (steps === MOST_STEPS) throw new Error('the advice goes in circles');
    },
  };
}
