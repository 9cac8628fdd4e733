import { JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { BRISK } from '../../../internal/simulator/index.ts';
import { keyRotation, TOKEN_WAIT } from '../key-scenarios.ts';
import { rotation } from '../rotation-scenarios.ts';
import { brisk, plain } from '../scenarios.ts';
import { edit, type Mutant } from './mutant.ts';

const APPLY = 'internal/engine/act/apply.ts';
const PERFORM = 'internal/engine/perform.ts';
const ROLL = 'internal/rotation/reboot/roll.ts';
const RENDER = 'const config = rendered(() => render(before, options));';

const TALOS = brisk('1+0', ['talos']);
const ETCD = brisk('3+0', ['etcd']);
const ENCRYPTION = keyRotation('1+0', { targets: ['etcd-encryption'] });

/** At least one mutant for each safety invariant. */
export const SAFETY_MUTANTS: readonly Mutant[] = [
  {
    invariant: 'S1',
    name: 'Accepting applies the config of Issuing',
    edits: [
      edit(
        'internal/rotation/observation.ts',
        "    case 'AwaitingCredentials':\n      return 'Accepting';",
        "    case 'AwaitingCredentials':\n      return 'Issuing';",
      ),
    ],
    scenarios: [brisk('3+1', ['talos']), ETCD],
  },
  {
    invariant: 'S2',
    name: 'every control plane changes its token before the workers',
    edits: [edit('internal/rotation/join/track.ts', '  workersFirst,\n', '')],
    scenarios: [rotation('3+1', JOIN_TARGETS)],
  },
  {
    invariant: 'S2',
    name: 'a container that restarts in the old pod passes for the new API server',
    edits: [edit('internal/rotation/proof.ts', '[...apiServers, ...apiServerPods].some(', 'apiServers.some(')],
    scenarios: [
      brisk('3+0', ['kubernetes-aggregator'], {
        timing: { ...BRISK, apiServerExit: [500, 500], staticPodPoll: [8_000, 8_000] },
      }),
    ],
  },
  {
    invariant: 'S3',
    name: 'no node reboots in Accepting',
    edits: [
      edit(
        'internal/rotation/stages.ts',
        'Accepting: [alongside, ...ROLLOUT]',
        'Accepting: [alongside, pass, proved, settled]',
      ),
    ],
    scenarios: [ETCD],
  },
  {
    invariant: 'S4',
    name: 'the old backup key is not kept',
    edits: [edit('internal/engine/join/track.ts', 'await retireBackupKey(', 'void (')],
    scenarios: [rotation('1+0', JOIN_TARGETS)],
  },
  {
    invariant: 'S5',
    name: 'the old service-account key is dropped before tokens are renewed',
    edits: [edit('internal/rotation/keys/tokens.ts', 'if (left > 0) return waitMore(', 'if (false) return waitMore(')],
    scenarios: [{ ...keyRotation('1+0', { targets: ['service-account'] }), settings: TOKEN_WAIT }],
  },
  {
    invariant: 'S6',
    name: 'pods keep a leaked CA',
    edits: [edit('internal/rotation/ca/targets/kubernetes.ts', ' oldRootCaWithdrawn, ', ' ')],
    scenarios: [rotation('1+0', ['kubernetes'], { compromised: true })],
  },
  {
    invariant: 'S7',
    name: 'a comment in the config is lost',
    edits: [edit(APPLY, RENDER, RENDER.replace(';', ".replace(/^ *# kept by hand.*\\n/m, '');"))],
    scenarios: [TALOS],
  },
  {
    invariant: 'S8',
    name: 'a wait moves the stage back',
    edits: [
      edit(
        'internal/engine/report/report.ts',
        'const stage = input.stage ?? status.stage;',
        "const stage = input.stage ?? (decision.reason === 'ProvingMachine' && status.stage === 'Issuing' ? 'Accepting' : status.stage);",
      ),
    ],
    scenarios: [TALOS],
  },
  {
    invariant: 'S9',
    name: 'nodes are not read again for ten seconds',
    edits: [
      edit(
        'internal/engine/observe/observe.ts',
        '  const machines = await Promise.all(inScope.map(read));\n',
        `  const at = Math.floor(ports.clock.monotonic() / 10_000) + inScope.map(({ name }) => name).join();
  if (memory.cached?.at !== at) memory.cached = { at, machines: await Promise.all(inScope.map(read)) };
  const { machines } = memory.cached;\n`,
      ),
    ],
    scenarios: [brisk('3+1', ['talos'])],
  },
  {
    invariant: 'S10',
    name: 'workers are skipped',
    edits: [edit('internal/rotation/pass.ts', ' ?? passWorkers(context, context);', ';')],
    scenarios: [plain('1+1', ['talos'])],
  },
  {
    invariant: 'S11',
    name: 'a node reboots without its marker',
    edits: [edit(ROLL, '      etcdRebooting: machine.name,\n', '')],
    scenarios: [ETCD],
  },
  {
    invariant: 'S12',
    name: 'a process that lost its lock continues',
    edits: [
      edit(
        PERFORM,
        '  const machine = machineNameOf(decision.effect);\n  await shell',
        "  if (entry.phase === 'before' || entry.phase === 'after') return;\n  const machine = machineNameOf(decision.effect);\n  await shell",
      ),
      edit(
        'internal/engine/shell.ts',
        '  return shell.ports.store.updateOperation(operation, change);',
        '  return shell.ports.store.updateOperation(operation, change).catch(() => operation);',
      ),
    ],
    scenarios: Array.from({ length: 24 }, (_, index) => ({
      ...ETCD,
      faults: [{ at: 12 + index, outcome: 'taken-over', delayMs: 4_000 }],
    })),
  },
  {
    invariant: 'S13',
    name: 'nodes reboot a third time without need',
    edits: [
      edit(
        'internal/rotation/reboot/roll-unless-served.ts',
        'return served.value.client === expected && served.value.peer === expected;',
        'return false;',
      ),
    ],
    scenarios: [ETCD],
  },
  {
    invariant: 'S15',
    name: 'both etcd scans are ignored',
    edits: [
      edit(
        'internal/engine/keys/storage.ts',
        'if (groups.length === 0) return undefined;',
        'if (groups) return undefined;',
      ),
    ],
    scenarios: [{ ...ENCRYPTION, happenings: [{ at: 0, what: 'missed-secret' }] }],
  },
  {
    invariant: 'S16',
    name: 'the audit log contains a key',
    edits: [
      edit(
        PERFORM,
        'message: failure === undefined ? (answer?.found ?? decision.message) : messageOf(failure),',
        'message: decision.message + observed.state.bundle.talos.key.expose(),',
      ),
    ],
    scenarios: [TALOS],
  },
  {
    invariant: 'S17',
    name: 'the Kubernetes CA is trusted for the Talos API',
    edits: [
      edit(
        'internal/engine/identities.ts',
        "const trust = authoritiesOf(state, 'talos');",
        "const trust = [...authoritiesOf(state, 'talos'), state.bundle.kubernetes.certificate];",
      ),
    ],
    scenarios: [TALOS],
  },
  {
    invariant: 'S18',
    name: 'a worker gets the key of a CA',
    edits: [
      edit(
        APPLY,
        RENDER,
        RENDER.replace(
          ';',
          ".replace(/key: \"\"$/m, 'key: ' + btoa(changesOf(actor.observed.state)[0]?.new.key.expose() ?? ''));",
        ),
      ),
    ],
    scenarios: [brisk('1+1', ['talos'])],
  },
  {
    invariant: 'S19',
    name: 'the new encryption key equals the old one',
    edits: [
      edit(
        'internal/engine/keys/material.ts',
        '    ...tools.newKey(),\n',
        '    ...tools.newKey(),\n    secret: bundle.secretboxEncryptionSecret,\n',
      ),
    ],
    scenarios: [ENCRYPTION],
  },
  {
    invariant: 'S20',
    name: 'a CA rotation changes the cluster secret in the bundle',
    edits: [
      edit(
        'pkg/bundle/replace.ts',
        "  const serviceAccount = replacements['service-account'];\n",
        "  const serviceAccount = replacements['service-account'];\n  put(place.layout.clusterSecret, Buffer.alloc(32, 7).toString('base64'));\n",
      ),
      edit('pkg/bundle/document.ts', 'if (values.get(name) !== value) {', 'if (false) {'),
    ],
    scenarios: [TALOS],
  },
  {
    invariant: 'S21',
    name: 'an abort removes the record without rolling back',
    edits: [edit('internal/rotation/abort.ts', 'askTracks(undoing, (track) => track.abort(context)) ?? ', '')],
    scenarios: [{ ...ETCD, happenings: [{ at: 5_000, what: 'delete' }] }],
  },
  {
    invariant: 'S22',
    name: 'a CA rotation lists Secrets',
    edits: [edit('pkg/kube/root-ca.ts', "pathOf('api', 'v1', 'configmaps'),", "pathOf('api', 'v1', 'secrets'),")],
    scenarios: [brisk('1+0', ['kubernetes'])],
  },
  {
    invariant: 'S23',
    name: 'a damaged record does not block',
    edits: [edit('internal/rotation/decide.ts', '  recorded,\n', '')],
    scenarios: [1_000, 3_000, 5_000].map((at) =>
      brisk('3+0', ['talos'], { happenings: [{ at, what: 'damage', to: 'gone', forMs: 120_000 }] }),
    ),
  },
  {
    invariant: 'S24',
    name: 'the bundle is not replaced',
    edits: [
      edit('internal/rotation/stages.ts', '[saved, finalRollout', '[finalRollout'),
      edit('internal/rotation/stages.ts', 'concluded, uncordoned', 'uncordoned'),
    ],
    scenarios: [TALOS],
  },
  {
    invariant: 'S25',
    name: 'a node reboots without its evacuation hook',
    edits: [edit(ROLL, 'const storage = evacuate(context, name);', 'const storage = undefined;')],
    scenarios: [{ ...ETCD, spec: { evacuationHook: '/opt/storage' } }],
  },
];
