import { isAtLeast, KEY_STAGES, type KeyStep } from '../../../api/v1alpha1/index.ts';
import { keyStatusOf } from '../../rotation/keys/context.ts';
import { positionsOf } from '../../rotation/keys/position.ts';
import { POSITIONS } from '../../rotation/keys/route.ts';
import { storageWork } from '../../rotation/keys/storage-work.ts';
import { keyContextOf } from '../../rotation/tracks.ts';
import type { Cell, Look, Picture } from '../progress/picture.ts';

const CELLS = { Pending: 'todo', Deploying: 'told', Success: 'done', Unknown: 'unknown' } as const;

/** The live display of a key rotation. */
export function keyPictureOf({ operation, observation, decision }: Look): Picture {
  const { stage } = operation.status;
  const { targets, step = 'Add', nodes = [], rewrite } = keyStatusOf(operation);
  const at = POSITIONS.indexOf(step);
  const last = positionsOf(keyContextOf(observation).record).length - 1;
  // The status lists no nodes before the first rollout.
  const planes = nodes.length || observation.machines.filter(({ role }) => role === 'controlplane').length;
  const restarts = (Math.max(0, last - at) + 1) * planes - nodes.filter(({ state }) => state === 'Success').length;
  const rewrites = last === POSITIONS.length - 1 ? 2 : 1;
  const purged = operation.spec.keyRotation?.purgeHistory ? planes : 0;
  const hasWork = targets.includes('etcd-encryption') && stage !== 'Done';
  const cellOf = (column: KeyStep, state: keyof typeof CELLS): Cell => {
    if (column === step) return CELLS[state];
    return POSITIONS.indexOf(column) < at ? 'done' : 'todo';
  };
  return {
    operation: operation.metadata.name,
    targets,
    stages: KEY_STAGES.filter((each) => each !== 'Pending' && each !== 'Done').map((each) => ({
      stage: each,
      state: each === stage ? 'current' : isAtLeast(stage, each) ? 'done' : 'todo',
    })),
    rows: nodes.map(({ name, state }) => ({
      machine: name,
      role: 'controlplane',
      cells: { Accepting: cellOf('Add', state), Issuing: cellOf('Promote', state), Dropping: cellOf('Remove', state) },
    })),
    reason: decision.reason,
    message:
      decision.reason === 'Migrating' && rewrite !== undefined
        ? progressBar(rewrite.done, rewrite.total)
        : decision.message,
    isBlocked: decision.kind === 'blocked',
    restarts,
    work: hasWork ? storageWork({ rewrites, purged }, keyStatusOf(operation)) : undefined,
  };
}

const BAR_WIDTH = 30;

function progressBar(done: number, total: number): string {
  const filled = done >= total ? BAR_WIDTH : Math.floor((done / total) * BAR_WIDTH);
  return `[${'#'.repeat(filled).padEnd(BAR_WIDTH, '-')}] ${done} of ${total} objects rewritten`;
}
