import { setTimeout as sleep } from 'node:timers/promises';
import type { Reason } from '../../api/v1alpha1/index.ts';
import type { AuditEntry } from '../../internal/engine/index.ts';
import { run, tail } from '../support/run.ts';
import { type IchorProcess, readAudit, startIchor, untilAudit } from './ichor-process.ts';
import { fits } from './kill-moments.ts';

/** The audit trail's names for the actions that change a node. */
const TOUCHING = new Set(['apply-config', 'apply-configs', 'cordon', 'drain', 'forfeit-leadership', 'reboot']);

const EXPLAIN_EVERY_MS = 1_000;

/** The fields of `ichor operation explain -o json` that the tests use. */
export interface Explained {
  readonly stage: string;
  readonly reason: Reason;
  readonly message: string;
  readonly advice: string;
}

/** A rotation that runs in its own process while a test disturbs the cluster. */
export interface RunningRotation {
  readonly ichor: IchorProcess;
  /** Waits for the next matching audit entry after the one that the previous call found, with this text in its message. */
  moment(wanted: Partial<AuditEntry>, about?: string): Promise<void>;
  /** Waits until `operation explain` gives this reason with this text in its message. */
  reason(reason: Reason, about: string): Promise<Explained>;
  /** Returns the audit entries so far that describe changes to nodes. */
  touched(): AuditEntry[];
}

/** Starts `ichor cluster rotate-ca --all` from the built program, and follows the rotation to its end. */
export function startRotation(directory: string, program: string): RunningRotation {
  const args = ['cluster', 'rotate-ca', '--dir', directory, '--all', '--yes', '--follow'];
  const ichor = startIchor([...args, '--previous-bundle', 'remove'], { home: directory, program });
  let seen = 0;
  let isOver = false;
  void ichor.ended.then(() => {
    isOver = true;
  });

  function ended(before: string): Error {
    return new Error(`ichor ended before ${before}:\n${tail(ichor.output(), 20)}`);
  }

  async function explain(): Promise<Explained> {
    const asked = ['operation', 'explain', '--dir', directory, '--stored', '-o', 'json'];
    const result = await run(process.execPath, [program, ...asked], { env: { HOME: directory } });
    if (result.code !== 0) throw new Error(`ichor operation explain: ${tail(result.stderr)}`);
    return JSON.parse(result.stdout) as Explained;
  }

  return {
    ichor,
    async moment(wanted, about = '') {
      const isWanted = (each: AuditEntry): boolean => fits(each, wanted) && each.message.includes(about);
      const entry = await untilAudit(directory, ichor, seen, isWanted);
      if (entry === undefined) throw ended(JSON.stringify(wanted));
      seen = readAudit(directory).findIndex((each, index) => index >= seen && isWanted(each)) + 1;
    },
    async reason(reason, about) {
      const said = new Set<string>();
      for (;;) {
        const explained = await explain();
        said.add(`${explained.reason}: ${explained.message}`);
        if (explained.reason === reason && explained.message.includes(about)) return explained;
        if (isOver) throw ended(`the reason ${reason} about ${about}; it said:\n${[...said].join('\n')}\nand printed`);
        await sleep(EXPLAIN_EVERY_MS);
      }
    },
    touched: () => readAudit(directory).filter((entry) => TOUCHING.has(entry.effect) && entry.phase === 'before'),
  };
}
