import {
  CA_TARGETS,
  type CaTarget,
  JOIN_TARGETS,
  type RotationSource,
  sourceName,
  TARGETS,
  type Target,
} from '../../../api/v1alpha1/index.ts';
import { bundlePartsOf, caOf, joinSecretsOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import {
  type EncryptionLayout,
  layoutDigest,
  type MachineConfigView,
  readJoinSecrets,
  readLayout,
  readMachineConfig,
} from '../../../pkg/machineconfig/index.ts';
import { type Certificate, joinFingerprints } from '../../../pkg/pki/index.ts';
import { type History, type SecretChange, undated } from '../../rotation/history/changes.ts';
import { type Recorded, valueIn } from '../../rotation/history/choice.ts';
import { adoptLayouts } from '../../rotation/keys/adopt.ts';
import type { LostRotation } from '../../store/lost-rotation.ts';
import type { ClaimNote } from '../claim-note.ts';
import { candidatesOf, choose, type NodeConfig } from './compare-planes.ts';

/** The state of an unfinished rotation whose store was lost, reconstructed from the nodes' configs. */
export interface LostPosition {
  /** For each target, the newest secret that is active on a control plane. Every node trusts it. */
  readonly bundle: SecretsBundle;
  /** The merged encryption config, which decrypts everything that any control plane can decrypt. */
  readonly layout: EncryptionLayout;
  readonly lost: LostRotation;
  /** History entries that mark the older secrets, which some control planes still use, as replaced by the bundle's. */
  readonly changes: History;
}

interface Node extends NodeConfig {
  readonly view: MachineConfigView;
}

/**
 * Works out a bundle from nodes that may be at two neighbouring stages. `note` names the rotation's secrets. Without
 * it, a second CA with the same subject and a second service-account key count as the rotation's.
 *
 * @param configs control planes first, in the order in which a rollout changes them; at least one
 * @throws {KeyConflictError} if the encryption configs cannot be merged
 */
export function lostPosition(
  configs: readonly NodeConfig[],
  note: ClaimNote | undefined,
  recorded: Recorded,
): LostPosition {
  const nodes = configs.map((each) => ({ ...each, view: readMachineConfig(each.config, whereOf(each)) }));
  const planes = nodes.filter(({ view }) => view.role === 'controlplane');
  const changes: SecretChange[] = [];
  const parts = planes.map((each) => ({
    ...each,
    secrets: bundlePartsOf(each.config, whereOf(each), { midRotation: true }),
  }));
  const bundle = bundleOf((target) => {
    // The rotation's Lease lists its secrets in order. Without that list, the start date of a CA shows its place.
    const ranked = candidatesOf(parts, target).map((each) => ({
      ...each,
      rank:
        note?.fingerprints[target]?.indexOf(valueIn(each)) ??
        (isCa(target) ? caOf(each.secrets, target).certificate.notBefore : 0),
    }));
    const chosen = choose(target, ranked, recorded);
    const older = ranked.filter(({ rank }) => rank < chosen.rank);
    changes.push(...older.map((each) => undated(target, valueIn(each) || undefined, valueIn(chosen), 'begun')));
    return chosen.secrets;
  }, parts[0]?.secrets);
  const strays: Partial<Record<Target, string[]>> = {};
  for (const target of TARGETS) {
    const noted = note?.fingerprints[target];
    const isGuessed = noted === undefined && (note?.targets.includes(target) ?? true);
    const held = nodes.flatMap((node) => [...usedOn(node, target), ...(isGuessed ? alsoTrusted(node, target) : [])]);
    const others = [...new Set([...(noted ?? []), ...held])].filter((each) => each !== fingerprintOf(bundle, target));
    if (others.length > 0) strays[target] = others;
  }
  const certificates = CA_TARGETS.map((target): [CaTarget, Certificate[]] => {
    const trusted = planes.flatMap(({ view }) => casOf(view, target));
    return [
      target,
      (strays[target] ?? []).flatMap((id) => trusted.find(({ fingerprint }) => fingerprint === id) ?? []),
    ];
  });
  const layouts = planes.map((each) => ({ name: each.name, layout: readLayout(each.config, whereOf(each)) }));
  const isOpen = (target: Target): boolean =>
    note?.targets.includes(target) || target in strays || (target === 'etcd-encryption' && isUnfinished(layouts));
  const lost: LostRotation = {
    targets: TARGETS.filter(isOpen),
    compromised: note?.compromised ?? false,
    owners: note?.owners ?? [],
    ...(note?.to && { to: outsideKubernetes(note.to) }),
    ...(note?.excludeNodes && { excludeNodes: note.excludeNodes }),
    strays,
    certificates: Object.fromEntries(certificates),
  };
  return { bundle, layout: isOpen('etcd-encryption') ? adoptLayouts(layouts) : [], lost, changes };
}

/** Removes the Secret reference: a lost rotation is finished from a directory, which cannot read a Secret. */
function outsideKubernetes({ secretRef, ...rest }: RotationSource): RotationSource {
  return secretRef ? { ...rest, name: sourceName({ secretRef }) } : rest;
}

function whereOf({ name }: NodeConfig): string {
  return `the config of ${name}`;
}

/** Builds a bundle from the newest value of each secret. The encryption keys are those of the `first` control plane. */
function bundleOf(newest: (target: Target) => SecretsBundle, first: SecretsBundle | undefined): SecretsBundle {
  if (first === undefined) throw new TypeError('no control plane was read');
  const { clusterId, clusterSecret } = newest('cluster-identity');
  return {
    ...first,
    talos: newest('talos').talos,
    kubernetes: newest('kubernetes').kubernetes,
    etcd: newest('etcd').etcd,
    aggregator: newest('kubernetes-aggregator').aggregator,
    serviceAccount: newest('service-account').serviceAccount,
    trustdToken: newest('talos-token').trustdToken,
    bootstrapToken: newest('bootstrap-token').bootstrapToken,
    clusterId,
    clusterSecret,
  };
}

function isCa(target: Target): target is CaTarget {
  return CA_TARGETS.some((each) => each === target);
}

function fingerprintOf(bundle: SecretsBundle, target: Target): string | undefined {
  if (isCa(target)) return caOf(bundle, target).certificate.fingerprint;
  if (target === 'service-account') return bundle.serviceAccount.fingerprint;
  return target === 'etcd-encryption' ? undefined : joinFingerprints(joinSecretsOf(bundle))[target];
}

/** The CAs that a config trusts for a target. The first one issues. */
function casOf(view: MachineConfigView, target: CaTarget): Certificate[] {
  if (target === 'etcd') return [...(view.etcd?.bundle ?? [])];
  const ca = target === 'kubernetes-aggregator' ? view.aggregator : view[target];
  return ca === undefined ? [] : [...(ca.issuing ? [ca.issuing] : []), ...ca.besideIssuing, ...ca.accepted];
}

/**
 * The fingerprints of the secrets that a node actively uses for a target. A rotation cannot start unless each is in the
 * bundle or in `LostRotation.strays`.
 */
function usedOn(node: Node, target: Target): string[] {
  const { view, config } = node;
  if (target === 'etcd')
    return casOf(view, target).flatMap((ca) => (view.etcd?.accepted?.includes(ca) ? [] : ca.fingerprint));
  if (isCa(target)) {
    const { issuing } = (target === 'kubernetes-aggregator' ? view.aggregator : view[target]) ?? {};
    return issuing ? [issuing.fingerprint] : [];
  }
  if (target === 'service-account') return view.serviceAccount ? [view.serviceAccount.issuer] : [];
  const join = JOIN_TARGETS.find((each) => each === target);
  return [join && joinFingerprints(readJoinSecrets(config, whereOf(node)))[join]].filter((each) => each !== undefined);
}

function alsoTrusted({ view }: Node, target: Target): readonly string[] {
  if (target === 'service-account') return view.serviceAccount?.accepted ?? [];
  const cas = isCa(target) && view.role === 'controlplane' ? casOf(view, target) : [];
  return cas.filter(({ subject }) => subject === cas[0]?.subject).map(({ fingerprint }) => fingerprint);
}

/** Whether the control planes differ, or have a key under the temporary name that a rotation gives it. */
function isUnfinished(nodes: readonly { readonly layout: EncryptionLayout }[]): boolean {
  const ciphers = nodes.flatMap(({ layout }) => layout.flatMap((rule) => rule.ciphers));
  return (
    new Set(nodes.map(({ layout }) => layoutDigest(layout))).size > 1 ||
    ciphers.some((cipher) => 'name' in cipher && cipher.name.startsWith('ichor-'))
  );
}
