import { edit, type Mutant } from './mutant.ts';

const REBOOTING = 'internal/rotation/reboot/rebooting.ts';

/** Bugs that were chosen with knowledge of the checks. */
export const INFORMED_MUTANTS: readonly Mutant[] = [
  {
    name: 'on Talos 1.15, the apply that restarts etcd skips its gates',
    huntedBy: 'search',
    loses: 'quorum',
    edits: [edit('internal/rotation/pass.ts', '? BEFORE_ETCD_RESTART :', '? [] :')],
  },
  {
    name: 'a combined rotation reboots twice as often',
    huntedBy: 'search',
    edits: [
      edit(
        REBOOTING,
        '    etcdRebootEndedAt: timestamp(context),\n',
        `      etcdRebootEndedAt: timestamp(context),
      ...(context.tracks.length > 1 && !context.status.etcdRestarted.includes(machine.name) && {
        applied: context.status.applied.map((each) =>
          each.machine === machine.name ? { ...each, bootID: machine.talos.value.bootId } : each),
      }),\n`,
      ),
    ],
  },
  {
    name: 'a reboot that is retried after a resume skips its gates',
    huntedBy: 'search',
    loses: 'quorum',
    edits: [edit(REBOOTING, 'const blocker = firstOf(BEFORE_REBOOT, asked);', 'const blocker = undefined;')],
  },
  {
    name: 'leaked fingerprints are neither listed nor checked',
    huntedBy: 'search',
    loses: 'a secret',
    edits: [
      edit('internal/engine/leaks/remember.ts', 'if (known.length === 0 && !isCompromised) return {};', 'return {};'),
      edit('internal/engine/act/apply.ts', '    await refuseOldSecrets(actor, before, config, where);\n', ''),
    ],
  },
  {
    name: 'an abort is accepted in any stage',
    huntedBy: 'search',
    loses: 'a secret',
    edits: [edit('internal/rotation/abort.ts', 'if (!abandonable) return held(', 'if (false) return held(')],
  },
  {
    name: 'after a reboot, Ichor waits for a node that only the next step can repair',
    huntedBy: 'search',
    edits: [edit(REBOOTING, 'firstOf(AFTER_REBOOT, withoutCutOff(context))', 'firstOf(AFTER_REBOOT, context)')],
  },
  {
    name: 'both scans of etcd are ignored',
    huntedBy: 'search',
    loses: 'data',
    edits: [edit('internal/engine/keys/storage.ts', 'if (groups.length === 0) return undefined;', 'return undefined;')],
  },
  {
    name: 'a node that joins after a leak gets the new secrets',
    huntedBy: 'search',
    loses: 'a secret',
    edits: [
      edit('internal/rotation/membership/approvals.ts', ': isAmong(status.caRotation.approvedNodes, node);', ': true;'),
    ],
  },
  {
    name: 'the key of earlier backups is not kept',
    huntedBy: 'journeys',
    loses: 'data',
    edits: [edit('internal/engine/join/track.ts', 'await retireBackupKey(', 'void (')],
  },
  {
    name: 'an apply discards the comments in a config',
    huntedBy: 'journeys',
    edits: [
      edit(
        'internal/engine/act/apply.ts',
        'const config = rendered(() => render(before, options));',
        "const config = rendered(() => render(before, options)).replace(/^ *#.*\\n/gm, '');",
      ),
    ],
  },
];
