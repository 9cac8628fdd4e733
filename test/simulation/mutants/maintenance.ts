import type { Happening, Scenario } from '../harness/index.ts';
import { brisk, edit, type Mutant } from './mutant.ts';

const APPLY = 'internal/engine/act/apply.ts';
const RENDERING = 'const config = rendered(() => render(before, options));';
const REBOOTING = 'internal/rotation/ca/rebooting.ts';
const ROLL = 'internal/rotation/ca/roll.ts';

/** In {@link roll}: a moment at which cp1 is being drained, and the call that reboots it. */
const DRAINING_AT = 2_200;
const REBOOT_CALL = 21;

function roll(...happenings: Happening[]): Scenario {
  return brisk('3+0', ['etcd'], { happenings });
}

/** Everybody writes with the new key by the time that the rotation goes on. */
const KEY_ROTATED = brisk('3+0', ['kubernetes'], {
  happenings: [
    { at: 2_000, what: 'pause', forMs: 130_000 },
    { at: 3_000, what: 'rotate-key' },
  ],
});

/** Faults that show when other work goes on in the cluster. */
export const MAINTENANCE_MUTANTS: readonly Mutant[] = [
  {
    name: 'a machine that is upgraded while we drain it is left for Talos to uncordon',
    row: 'L3f',
    edits: [
      edit(
        ROLL,
        "isOurs ? { kind: 'uncordon', machine: name } : { kind: 'update-status' }",
        "{ kind: 'update-status' }",
      ),
      // The last stage looks for cordons that were left.
      edit('internal/rotation/stages.ts', 'node.value?.cordonedByUs === true', 'false'),
    ],
    scenarios: [
      {
        ...roll(
          { at: 58_500, what: 'pause', forMs: 30_000 },
          { at: 58_600, what: 'upgrade', machine: 'cp3', to: '1.14.1' },
        ),
        shape: 'legacy',
        talosVersion: '1.13.2',
      },
    ],
  },
  {
    name: 'a stage is rendered from what was sent last, with the encryption keys of then',
    row: 'G6 S15',
    edits: [
      edit(
        APPLY,
        RENDERING,
        'const config = rendered(() => render(sent.get(machine.name) ?? before, options));\nsent.set(machine.name, config);',
      ),
      edit(
        APPLY,
        'export async function changeConfig(',
        'const sent = new Map();\nexport async function changeConfig(',
      ),
    ],
    scenarios: [KEY_ROTATED],
  },
  {
    name: 'the service-account key goes with the old Kubernetes CA, whatever tokens are alive',
    row: 'K5',
    edits: [
      edit(
        'internal/engine/ca-track.ts',
        'import { EffectRefusedError }',
        "import { createServiceAccountKey } from '../../pkg/pki/index.ts';\nimport { EffectRefusedError }",
      ),
      edit(
        'internal/engine/ca-track.ts',
        'export const caTrack',
        "const signing = await createServiceAccountKey({ algorithm: 'ecdsa-p256' });\nexport const caTrack",
      ),
      edit(
        'internal/engine/ca-track.ts',
        '    return stage &&',
        "    if (stage === 'Dropping') changes.push({ target: 'service-account', old: observed.state.bundle.serviceAccount, new: signing });\n    return stage &&",
      ),
    ],
    scenarios: [brisk('1+0', ['kubernetes'])],
  },
  {
    name: 'a Node whose kubelet waits for its certificate is waited for without end',
    row: 'K7',
    edits: [
      edit(
        'internal/rotation/hold.ts',
        'sinceLastChange(context) < context.settings.graceMs',
        "(blocker.reason === 'NodeNotReady' || sinceLastChange(context) < context.settings.graceMs)",
      ),
      edit(
        REBOOTING,
        'return isOverdue(context) || !passesByItself(blocker)',
        "return (isOverdue(context) && blocker.reason !== 'NodeNotReady') || !passesByItself(blocker)",
      ),
    ],
    scenarios: [
      brisk('1+0', ['kubernetes', 'etcd'], { happenings: [{ at: 1_000, what: 'approval-pending', forMs: 1_750_000 }] }),
    ],
  },
  {
    name: 'a cordon whose annotation somebody has removed is undone as ours',
    row: 'B11',
    edits: [
      edit(REBOOTING, 'node?.cordonedByUs === true', 'node?.cordoned === true'),
      edit(
        'pkg/kube/cordon.ts',
        'node.metadata.annotations?.[CORDONED_BY] !== request.owner',
        '(node.metadata.annotations?.[CORDONED_BY] ?? request.owner) !== request.owner',
      ),
    ],
    scenarios: [roll({ at: DRAINING_AT, what: 'cordon', node: 'cp2', forMs: 40_000 })],
  },
  {
    name: 'the marker of an older Ichor is overdue at once, and its reboot never asked for again',
    row: 'L1f',
    edits: [edit(REBOOTING, 'etcdRebootSince ?? etcdRestartedAt', 'etcdRebootSince')],
    scenarios: [
      { ...roll({ at: 3_700, what: 'older-status', forMs: 1_000 }), faults: [{ at: REBOOT_CALL, outcome: 'dropped' }] },
    ],
  },
  {
    name: 'a reboot counts only if the machine was seen away',
    row: 'B3',
    edits: [
      edit(REBOOTING, 'const MARKER_', 'const seenAway = new Set();\nconst MARKER_'),
      edit(
        REBOOTING,
        '  // It answers, so it is up',
        '  seenAway.add(context.status.etcdRebootBootID);\n  // It answers, so it is up',
      ),
      edit(
        REBOOTING,
        'machine.talos.value.bootId === context.status.etcdRebootBootID',
        'machine.talos.value.bootId === context.status.etcdRebootBootID || !seenAway.has(context.status.etcdRebootBootID)',
      ),
    ],
    scenarios: [{ ...roll(), faults: [{ at: REBOOT_CALL, outcome: 'crash-after' }], awayMs: 60_000 }],
  },
  {
    name: 'a fresh Lease vouches for a Node whose status is of the boot before',
    row: 'B4',
    edits: [edit('internal/rotation/gates/nodes-ready.ts', 'node.bootId !== machine.talos.value.bootId', 'false')],
    scenarios: [roll({ at: DRAINING_AT, what: 'node-status-lag', forMs: 40_000 })],
  },
  {
    name: 'our note of a cordon holds for another Node of the same name',
    row: 'B9',
    edits: [
      edit(
        ROLL,
        'node !== undefined && !node.cordoned',
        'node !== undefined && !node.cordoned && context.status.etcdDraining !== name',
      ),
    ],
    scenarios: [roll({ at: DRAINING_AT, what: 'recreate-node', node: 'cp2' })],
  },
];
