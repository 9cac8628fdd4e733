import type { Certificate } from '../../../pkg/pki/index.ts';
import { isKnown } from '../context.ts';
import type { Observation } from '../observation.ts';

/**
 * What Ichor writes to a `kube-root-ca.crt` that has `present`: `own`, and then the owner's other CAs. Those are the ones
 * that a control plane accepts, which Talos publishes from 1.15.
 */
export function rootCaContents(
  { operation, machines, store }: Observation,
  own: readonly Certificate[],
  present: readonly Certificate[],
): Certificate[] {
  const material = store.material?.kubernetes;
  const accepted = machines.filter(isKnown).flatMap(({ talos }) => talos.value.pki.kubernetesAccepted);
  const isLeaked = material !== undefined && operation.spec.rotation?.compromised && !own.includes(material.old);
  const rotated =
    material === undefined ? [] : [material.new, ...(isLeaked ? chainOf(material.old, present) : [material.old])];
  const excluded = [...[...own, ...rotated].map(({ fingerprint }) => fingerprint), ...(store.strays ?? [])];
  return [
    ...own,
    ...present.filter(({ fingerprint }) => accepted.includes(fingerprint) && !excluded.includes(fingerprint)),
  ];
}

/** A CA and those above it. A pod that trusts any of them trusts what the CA has signed. */
function chainOf(ca: Certificate, among: readonly Certificate[]): Certificate[] {
  const others = among.filter(({ fingerprint }) => fingerprint !== ca.fingerprint);
  const parents = ca.issuer === ca.subject ? [] : others.filter(({ subject }) => subject === ca.issuer);
  return [ca, ...parents.flatMap((parent) => chainOf(parent, others))];
}
