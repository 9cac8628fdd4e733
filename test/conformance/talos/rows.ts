import { expect } from 'vitest';
import { Secret } from '../../../pkg/pki/index.ts';
import type { ResourceKind, TalosMachine } from '../../../pkg/talos/index.ts';
import { StaticPodSpec } from '../../../proto/generated/talos/resources/k8s.ts';
import { type ConfigDocuments, editDocuments } from './documents.ts';
import { ALWAYS, KUBERNETES_CHAIN, PKI_KINDS } from './kinds.ts';
import { type Footprint, footprint, moved, until } from './subject.ts';

/** How long to watch for further effects of a change. All of its effects should be immediate. */
const QUIET_MS = 2_000;

/** A static pod's manifest, reduced to the fields that trigger a restart and the settings that the pod starts with. */
export interface StaticPodManifest {
  readonly annotations: Readonly<Record<string, string>>;
  readonly command: readonly string[];
}

interface PodDocument {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> };
  readonly spec?: { readonly containers?: readonly { readonly command?: readonly string[] }[] };
}

/** The manifests that Talos gives to the kubelet; one for each component, by its name. */
export const STATIC_POD: ResourceKind<StaticPodManifest> = {
  type: 'StaticPods.kubernetes.talos.dev',
  namespace: 'k8s',
  decode(bytes) {
    const pod = (StaticPodSpec.decode(bytes).pod ?? {}) as PodDocument;
    return {
      annotations: pod.metadata?.annotations ?? {},
      command: pod.spec?.containers?.[0]?.command ?? [],
    };
  },
};

/** Resources besides the PKI that a config change may update. The tests check only whether they change. */
const ROW_KINDS: Readonly<Record<string, ResourceKind<unknown>>> = {
  ...PKI_KINDS,
  'CertSAN/api': ofVersion('CertSANs.secrets.talos.dev', 'secrets', 'api'),
  'CertSAN/k8s': ofVersion('CertSANs.secrets.talos.dev', 'secrets', 'k8s'),
  EtcdConfig: ofVersion('EtcdConfigs.etcd.talos.dev', 'etcd', 'etcd'),
  EtcdEncryptionConfig: ofVersion('EtcdEncryptionConfigs.kubernetes.talos.dev', 'k8s', 'k8s'),
  EtcdSpec: ofVersion('EtcdSpecs.etcd.talos.dev', 'etcd', 'etcd'),
  'StaticPod/kube-apiserver': { ...STATIC_POD, id: 'kube-apiserver' },
  'StaticPod/kube-controller-manager': { ...STATIC_POD, id: 'kube-controller-manager' },
  'StaticPod/kube-scheduler': { ...STATIC_POD, id: 'kube-scheduler' },
};

function ofVersion(type: string, namespace: string, id: string): ResourceKind<unknown> {
  return { type, namespace, id, decode: () => undefined };
}

/**
 * The expected effect of changing any Kubernetes secret. All three manifests change, so the kubelet restarts all three
 * pods.
 */
export const KUBERNETES_ROW = [
  ...KUBERNETES_CHAIN,
  'StaticPod/kube-apiserver',
  'StaticPod/kube-controller-manager',
  'StaticPod/kube-scheduler',
];

/** A config change that a test applies, checks and reverts. */
export interface Row {
  readonly edit: (documents: ConfigDocuments) => void;
  /** The resources and services that the change updates besides the config, in the format that `moved` returns. */
  readonly moves: readonly string[];
  /** Runs extra checks on the node while the change is applied. */
  readonly look?: () => Promise<void>;
}

/**
 * Applies a change, runs `look`, and reverts the change. Checks that the node gives its usual responses, and that both
 * the change and the revert update exactly the expected resources and services. Static pod containers are ignored,
 * because the changes follow each other faster than a kubelet restarts them.
 */
export async function seeRow(machine: TalosMachine, row: Row): Promise<void> {
  const { config } = await machine.configuration('active');
  const changed = Secret.of('machine-config', editDocuments(config.expose(), row.edit));
  const moves = [...row.moves, ...ALWAYS].sort();
  await seeAnswers(machine, changed);

  try {
    expect(await movedBy(machine, moves, () => apply(machine, changed))).toEqual(moves);
    await row.look?.();
  } catch (error) {
    // Restore the config, so that a failed case does not affect the next one.
    await apply(machine, config);
    throw error;
  }
  expect(await movedBy(machine, moves, () => apply(machine, config))).toEqual(moves);
}

/** Dry-runs a change in every mode, and checks that the responses do not depend on what is changed. */
async function seeAnswers(machine: TalosMachine, config: Secret<'machine-config'>): Promise<void> {
  for (const mode of ['AUTO', 'NO_REBOOT', 'STAGED', 'TRY'] as const) {
    const { changes, mode: used, warnings } = await machine.apply({ config, mode, dryRun: true });
    expect([mode, { changes, used, warnings }]).toEqual([
      mode,
      { changes: true, used: mode === 'AUTO' ? 'NO_REBOOT' : mode, warnings: [] },
    ]);
  }
}

async function apply(machine: TalosMachine, config: Secret<'machine-config'>): Promise<void> {
  expect(await machine.apply({ config, mode: 'NO_REBOOT' })).toEqual({
    mode: 'NO_REBOOT',
    warnings: [],
    details: 'Applied configuration without a reboot',
  });
}

/**
 * Returns the resources and services that an action changes, sorted. Waits for the expected changes, then for a quiet
 * period.
 */
async function movedBy(
  machine: TalosMachine,
  expected: readonly string[],
  act: () => Promise<unknown>,
): Promise<string[]> {
  const before = await footprint(machine, ROW_KINDS);
  const between = (from: Footprint, to: Footprint) =>
    moved(from, to)
      .filter((name) => !name.startsWith('pod:'))
      .sort();
  await act();
  let last = before;
  let since = performance.now();
  await until(`${expected.join(', ')} move on ${machine.name}, and then nothing else`, 600_000, async () => {
    const now = await footprint(machine, ROW_KINDS);
    // A resource may change more than once, for example a certificate that has several inputs.
    if (between(last, now).length > 0) since = performance.now();
    last = now;
    const names = between(before, now);
    return expected.every((name) => names.includes(name)) && performance.now() - since > QUIET_MS;
  });
  return between(before, last);
}
