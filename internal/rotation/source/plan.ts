import {
  type CaTarget,
  PIPED_SOURCE,
  sourceName,
  type Target,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { talosHas } from '../../../pkg/machineconfig/talos-versions.ts';
import { isIntermediate, keyTypeName } from '../../../pkg/pki/index.ts';
import { printable } from '../clients/printable.ts';
import { someNames } from '../names.ts';
import { type Note, notes } from '../notes.ts';
import type { Observation } from '../observation.ts';
import { introducesMlDsa } from './ml-dsa.ts';
import type { SourceCa } from './model.ts';
import { changesTalosKeyType, isGivenToPods } from './targets.ts';

/** What a plan says about the bundle that it rotates to. */
export interface SourceFacts {
  readonly name: string;
  readonly fingerprint: string;
  /** The secrets in which the cluster still differs from the source afterwards. */
  readonly remaining: readonly Target[];
  readonly cas: readonly {
    readonly target: CaTarget;
    readonly algorithm: string;
    readonly expires: string;
    /** Set only for an intermediate CA. */
    readonly issuer?: string;
  }[];
}

/** The plan's facts about the source bundle. `undefined` if Ichor generates the secrets. */
export function sourceFacts(observation: Observation): SourceFacts | undefined {
  const { operation, source } = observation;
  const to = operation.spec.rotation?.to;
  if (to === undefined || !source?.known || source.value.isInterim) return undefined;
  const targets = targetsOfOperation(operation);
  return {
    name: sourceName(to),
    fingerprint: to.fingerprint ?? '',
    remaining: source.value.differing.filter((target) => !targets.includes(target)),
    cas: newCas(observation).map(({ target, new: ca }) => ({
      target,
      algorithm: ca.algorithm,
      expires: new Date(ca.notAfter).toISOString(),
      ...(isIntermediate(ca) && { issuer: printable(ca.issuer) }),
    })),
  };
}

function newCas({ operation, source }: Observation): readonly SourceCa[] {
  const targets = targetsOfOperation(operation);
  return source?.known ? source.value.cas.filter(({ target }) => targets.includes(target)) : [];
}

/** One line for the source, and one for each of its CAs. */
export function sourceLines({ name, fingerprint, cas }: SourceFacts): string[] {
  return [
    `The new secrets come from ${name} (fingerprint ${fingerprint.slice(0, 16)})`,
    ...cas.map(
      ({ target, algorithm, expires, issuer }) =>
        `${target} CA: ${algorithm}, valid until ${expires.slice(0, 10)}${issuer === undefined ? '' : `, issued by ${issuer}`}`,
    ),
  ];
}

/** What to say about a cluster that has only some secrets of a source. */
export function matchesNeither(source: string, remaining: readonly Target[]): string {
  const rest = remaining.join(', ');
  const ifGone = source.startsWith(PIPED_SOURCE)
    ? `. That applies only if you keep that bundle. Otherwise generate configs from Ichor's bundle, and rotate ${rest} to any new secrets`
    : '';
  return `matches neither its old bundle nor ${source} yet. Apply configs from neither until you have also rotated ${rest} to it${ifGone}`;
}

/** What the user must know before rotating to this source. `workloads` are those that mount kube-root-ca.crt. */
export function sourceNotes(observation: Observation, workloads: readonly string[]): Note[] {
  const { operation, source } = observation;
  if (source?.known && source.value.isInterim) {
    const name = sourceName(operation.spec.rotation?.to);
    return notes(
      'risk',
      `The lost rotation already switched to secrets of ${name}, and the old ones may still work. This rotation removes them by going to generated secrets. A second one follows, and ends on ${name}.`,
    );
  }
  const facts = sourceFacts(observation);
  if (facts === undefined) return [];
  const cas = newCas(observation);
  const intermediates = cas.filter((ca) => isIntermediate(ca.new)).map(({ target }) => target);
  const retyped = cas
    .filter((ca) => ca.old.algorithm !== ca.new.algorithm)
    .map((ca) => `the ${ca.target} CA from ${keyTypeName(ca.old)} to ${keyTypeName(ca.new)}`);
  const signsAnyRequest = observation.machines.every(
    ({ role, talos }) => role === 'worker' || (talos.known && talosHas(talos.value.version, 'signsAnyRequest')),
  );
  return notes(
    'risk',
    facts.remaining.length > 0 && `After this run the cluster ${matchesNeither(facts.name, facts.remaining)}.`,
    cas.some(changesTalosKeyType) &&
      !signsAnyRequest &&
      observation.machines.some(({ role }) => role === 'worker') &&
      'The Talos CA changes its key type. Do not reboot a worker during Issuing: until it has its new config it gets no certificate, and so has no Talos API.',
    cas.some(introducesMlDsa) &&
      'The Talos CA changes to ML-DSA. Older versions of talosctl, and applications that use the Talos API, may stop working. The nodes can then no longer go back to Talos 1.14.',
    retyped.length > 0 && [
      `The key type changes: ${retyped.join(', ')}.`,
      'If you did not intend that, generate the bundle with the --talos-version that the current one was made for.',
    ],
    intermediates.length > 0 &&
      `Every control plane gets the key of an intermediate CA (${intermediates.join(', ')}), and can then issue certificates for anything that trusts its root. The nodes trust only the intermediate.`,
    isGivenToPods(intermediates) &&
      `Pods get the Kubernetes CA without its root. Go clients accept that; clients that use OpenSSL, Node.js or Python fail from Issuing on.${workloads.length > 0 ? ` Check these workloads, which mount the CA: ${someNames(workloads, 20)}.` : ''}`,
  );
}
