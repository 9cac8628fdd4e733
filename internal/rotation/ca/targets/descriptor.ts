import type { CaStage, CaTarget, TalosOperation } from '../../../../api/v1alpha1/index.ts';
import { type Fingerprint, shortFingerprint } from '../../../../pkg/pki/index.ts';
import type { Step } from '../../context.ts';
import type { Note } from '../../notes.ts';
import type { Needs, PkiReading, TargetMaterial } from '../../observation.ts';

/** The name of something that Ichor reads from the cluster only when a target needs it. */
export type ReadingName = keyof Pick<
  Needs,
  'etcdServed' | 'authentication' | 'rootCa' | 'rootCaBundle' | 'stalePods' | 'talosAccess' | 'controllerManager'
>;

/** The stages that each have their own machine config. */
export type ConfigStage = 'Accepting' | 'Issuing' | 'Dropping';

/** The input for verifying one node. */
export interface ProofInput {
  readonly pki: PkiReading;
  readonly role: 'controlplane' | 'worker';
  readonly stage: ConfigStage;
  readonly material: TargetMaterial;
  /** The node's config is at a later stage than the operation. */
  readonly isAhead?: boolean;
}

/** What differs between the CAs. No code outside `targets/` branches on a particular CA. */
export interface TargetDescriptor {
  readonly name: CaTarget;
  readonly title: string;
  /** Where a control plane's config holds this CA, in either shape. */
  readonly fields: string;
  /** The nodes whose config holds this CA. */
  readonly concerns: 'all' | 'controlplane';
  /** Whether the operator's talosconfig or kubeconfig depends on it. */
  readonly handOff: boolean;
  /** The kind of file in which users keep their credentials from this CA. */
  readonly credentialFile?: string;
  /** Whether Talos restarts kube-apiserver, kube-controller-manager and kube-scheduler for it. */
  readonly restartsApiServer: boolean;
  /** Whether Talos restarts the kubelet for it. */
  readonly restartsKubelet: boolean;
  /** Whether a process loads this CA only at startup. `rebootNeedOf` says whether that takes a reboot. */
  readonly readAtStart: boolean;
  /** Whether a change restarts Talos's ServiceAccount controller, which builds its etcd client only at its start. */
  readonly restartsServiceAccountController?: true;
  /** Whether workers drop the old CA first, because a control plane without it would refuse them (ADR 0009). */
  readonly workersDropFirst: boolean;
  /** The CAs that a control plane accepts for this target. */
  readonly accepted: (pki: PkiReading) => readonly Fingerprint[];
  /** The CAs that signed the certificates that a node presents for this target. */
  readonly shown: (pki: PkiReading) => readonly (Fingerprint | undefined)[];
  /** The CA that a control plane issues with. */
  readonly issuing: (pki: PkiReading) => Fingerprint | undefined;
  /** The key of extension-apiserver-authentication in which kube-apiserver publishes what it accepts. */
  readonly published?: 'requestheader' | 'client';
  /** What the plan says about this CA on any cluster. */
  readonly notes: readonly Note[];
  /** What the owner still has to do after the rotation, in one clause. */
  readonly afterwards?: (operation: TalosOperation) => string | false;
  /** What must be read of the cluster in a stage for this target. */
  readonly needs: Readonly<Partial<Record<CaStage, readonly ReadingName[]>>>;
  /** What the node has in place of this stage's certificates, or `undefined` if they are right. */
  readonly prove: (input: ProofInput) => string | undefined;
  /** The steps that must also complete in each stage, once every node is verified. */
  readonly settle: Readonly<Partial<Record<CaStage, readonly Step[]>>>;
  /**
   * The steps of `settle` that may start before every node is verified, to overlap with the rollout and the reboots.
   */
  readonly alongside?: Readonly<Partial<Record<CaStage, readonly Step[]>>>;
}

/** Formats a fingerprint, which may be missing, for a message. */
export function short(fingerprint: Fingerprint | undefined): string {
  return fingerprint === undefined ? 'nothing' : shortFingerprint(fingerprint);
}

/** Checks a list of accepted CAs. Accepting and Issuing expect both CAs, and Dropping the new one without the old. */
export function proveAccepted(what: string, accepted: readonly Fingerprint[], input: ProofInput): string | undefined {
  const { stage, material } = input;
  const wanted = stage === 'Dropping' ? [material.new] : [material.old, material.new];
  const missing = wanted.filter((certificate) => !accepted.includes(certificate.fingerprint));
  const left = stage === 'Dropping' && accepted.includes(material.old.fingerprint);
  if (missing.length === 0 && !left) return undefined;
  const found = accepted.map(short).join(', ') || 'nothing';
  const expected = wanted.map((certificate) => short(certificate.fingerprint)).join(' and ');
  return `${what} accepts ${found}; expected ${left ? 'only ' : ''}${expected}`;
}

/** Checks the issuing CA. Accepting expects the old CA, and later stages expect the new one. */
export function proveIssuing(what: string, issuing: Fingerprint | undefined, input: ProofInput): string | undefined {
  const expected = input.stage === 'Accepting' ? input.material.old.fingerprint : input.material.new.fingerprint;
  return issuing === expected ? undefined : `${what} is issued by ${short(issuing)}; expected ${short(expected)}`;
}
