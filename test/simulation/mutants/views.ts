import type { ViewFault } from '../../../internal/simulator/index.ts';
import type { Happening } from '../harness/index.ts';
import { brisk, edit, type Mutant } from './mutant.ts';

const LISTS = 'pkg/kube/lists.ts';
const CORDON = 'pkg/kube/cordon.ts';
const MACHINE = 'internal/engine/observe/machine.ts';
const SAVED_CONFIG = 'internal/engine/observe/saved-config.ts';

const A_WHILE = { at: 0, forMs: 120_000 } as const;
/** Longer than any run: what a server is like, not what it suffers from. */
const ALWAYS = { forMs: 7_200_000 } as const;

type Where = Partial<Pick<ViewFault, 'at' | 'forMs' | 'of' | 'call'>>;

function talos(is: Extract<ViewFault, { what: 'talos-view' }>['is'], where: Where = {}): Happening {
  return { what: 'talos-view', is, ...A_WHILE, ...where };
}

function kube(is: Extract<ViewFault, { what: 'kube-view' }>['is'], where: Where = {}): Happening {
  return { what: 'kube-view', is, ...A_WHILE, ...where };
}

/** A roll of three control planes under these. */
function roll(...happenings: readonly Happening[]) {
  return [brisk('3+0', ['etcd'], { happenings })];
}

/** Answers that are late, in part or errors, taken for something else. */
export const VIEW_MUTANTS: readonly Mutant[] = [
  {
    name: 'a page that is not full is the last one',
    row: 'B7 P30',
    edits: [edit(LISTS, "if (next === undefined || next === '') return", 'if (items.length < PAGE_SIZE) return')],
    scenarios: roll(kube('paged', { call: 'GET /api/v1/pods' })),
  },
  {
    name: 'a list that has expired is what was read of it',
    row: 'B6 B7',
    edits: [
      edit(
        LISTS,
        '(pageRequest(request, next));',
        "(pageRequest(request, next)).catch((error) => { if (isKubeError(error, 'expired')) return {}; throw error; });",
      ),
      // Discovery would name who is missing.
      edit('internal/rotation/ca/needs.ts', "unlisted: stage !== 'Done' &&", 'unlisted: false &&'),
    ],
    scenarios: [brisk('3+1', ['talos'], { happenings: [kube('expired', { call: '/api/v1/nodes' })] })],
  },
  {
    name: 'lists are taken from the cache of an API server',
    row: 'B8 B2',
    edits: [edit(LISTS, 'query: { ...request.query,', "query: { ...request.query, resourceVersion: '0',")],
    scenarios: roll(kube('cached', { call: 'GET /api/v1/pods', ...ALWAYS })),
  },
  {
    name: 'Retry-After is not heard',
    row: 'D2',
    edits: [edit('internal/engine/reach/kube-server.ts', 'this.#remember(error);', '')],
    scenarios: roll(kube('throttled', { at: 5_000 })),
  },
  {
    name: 'a Node that cannot be patched counts as gone',
    row: 'D4',
    edits: [edit(CORDON, "isKubeError(error, 'not-found')", "isKubeError(error, 'not-found', 'invalid')")],
    scenarios: [brisk('1+1', ['etcd'], { happenings: [kube('invalid', { at: 5_000, call: 'nodes' })] })],
  },
  {
    name: 'a cordon that was accepted counts as stored',
    row: 'D6',
    edits: [edit(CORDON, 'if (isCordoned === (to.unschedulable === true)) return stored;', 'return stored;')],
    scenarios: roll(kube('mutated')),
  },
  {
    name: 'a resource version is a number',
    row: 'D13',
    edits: [edit(CORDON, 'metadata: { resourceVersion,', 'metadata: { resourceVersion: `${Number(resourceVersion)}`,')],
    scenarios: roll(kube('opaque', ALWAYS)),
  },
  {
    name: 'a list of alarms that was cut off is an empty one',
    row: 'E12',
    edits: [edit(MACHINE, 'client.etcd.alarms(),', 'client.etcd.alarms().catch(() => []),')],
    scenarios: roll({ what: 'alarm', ...A_WHILE }, talos('interrupted', { call: 'alarms' })),
  },
  {
    name: 'an alarm that we do not know is none',
    row: 'E14',
    edits: [edit(MACHINE, '[...alarms.map(', '[...alarms.filter(({ alarm }) => /NOSPACE|CORRUPT/.test(alarm)).map(')],
    scenarios: roll({ what: 'alarm', alarm: 'UNRECOGNIZED', ...A_WHILE }),
  },
  {
    name: 'a machine that denies one call of every look is unknown',
    row: 'E15',
    edits: [edit(SAVED_CONFIG, "'refused', 'permission'];", "'refused'];")],
    scenarios: roll(talos('permission', { of: 'cp2', call: 'readFile', ...ALWAYS })),
  },
  {
    name: 'a kept configuration that is too large to read is none',
    row: 'E16',
    edits: [edit(SAVED_CONFIG, 'isTalosError(error, ...kinds)', "isTalosError(error, 'too-large', ...kinds)")],
    scenarios: roll({ what: 'state-full', machine: 'cp2', ...A_WHILE }, talos('too-large', { call: 'persistent' })),
  },
  {
    name: 'a machine that hangs up is dialled again at once',
    row: 'E22',
    edits: [
      edit(
        'internal/rotation/hold.ts',
        'waitFor(blocker, blocker.reason',
        "waitFor(blocker, blocker.message.includes('interrupted') ? 0 : blocker.reason",
      ),
    ],
    scenarios: roll(talos('interrupted', { at: 1_000, of: 'cp2' })),
  },
  {
    name: 'what one worker answers is evidence of all of them',
    row: 'J5',
    edits: [
      edit(
        'internal/engine/observe/observe.ts',
        'observeMachine({ session, state, machine,',
        "observeMachine({ session, state, machine: machine.role === 'worker' ? { ...list.machines.find((each) => each.role === 'worker'), name: machine.name } : machine,",
      ),
    ],
    scenarios: [brisk('3+2', ['talos'])],
  },
  {
    name: 'a machine whose configuration cannot be read is left out',
    row: 'J6',
    edits: [
      edit(
        'internal/engine/observe/observe.ts',
        'await Promise.all(inScope.map(read));',
        "(await Promise.all(inScope.map(read))).filter(({ talos }) => talos.known || !talos.message.includes('the configuration of'));",
      ),
    ],
    scenarios: [brisk('3+1', ['talos'], { happenings: [talos('hostile', { of: 'w1' })] })],
  },
  {
    name: 'the API server is wherever the kubeconfig of a machine says',
    row: 'J8',
    edits: [edit('internal/engine/reach/kube-clients.ts', '{ server, where:', '{ where:')],
    scenarios: roll(),
  },
  {
    name: 'a program that stood still acts on what it saw before',
    row: 'L4f A12',
    edits: [
      edit('internal/engine/act/apply.ts', 'if (ageMs > OLDEST_LOOK_MS)', 'if (ageMs < 0)'),
      edit('internal/engine/act/apply.ts', 'const left = actor.deadline - now;', 'const left = 30_000;'),
    ],
    // One of these calls writes the marker of the first reboot.
    scenarios: [17, 18, 19, 20, 21, 22, 23, 24].map((at) =>
      brisk('3+0', ['etcd'], {
        faults: [{ at, outcome: 'pause' }],
        happenings: [{ at: 500_000, what: 'power-loss', machine: 'cp3', forMs: 200_000 }],
      }),
    ),
  },
];
