import { type Certificate, writeCertificates } from '../../pki/index.ts';
import type { Access } from '../access.ts';
import type { IssuingCa } from '../ca-home.ts';
import type { CaChange, DriftItem, RenderStage, Standing, TargetRenderer } from '../model.ts';
import { roleOf } from '../role.ts';
import type { Edit } from '../yaml/edits.ts';
import { short } from './ca.ts';

/**
 * Creates the renderer for a control plane CA that has no `acceptedCAs` list. Talos copies the certificate field to the
 * trust file and signs with its first certificate, so the field holds the old and the new CA while both are trusted
 * (seen on Talos 1.14.1).
 */
export function bundleTarget(path: string, caOf: (access: Access) => IssuingCa | undefined): TargetRenderer<CaChange> {
  return {
    stand: (access, change) =>
      roleOf(access) === 'worker' ? { stage: 'NotConcerned' } : caBundleStanding(path, caOf(access), change),
    render(access, change, { stage }) {
      const ca = caOf(access);
      return ca === undefined ? [] : render(ca, change, stage);
    },
    drift: (access, change, stage) => (roleOf(access) === 'worker' ? [] : driftOf(path, caOf(access), change, stage)),
  };
}

/** The CAs that the certificate field must hold at a stage, in order. The first one signs. */
function wanted(change: CaChange, stage: RenderStage): readonly Certificate[] {
  const older = change.old.certificate;
  const newer = change.new.certificate;
  return { Accepting: [older, newer], Issuing: [newer, older], Dropping: [newer] }[stage];
}

function caBundleStanding(path: string, ca: IssuingCa | undefined, change: CaChange): Standing {
  if (ca === undefined) return { stage: 'Foreign', reason: `${path} holds no CA` };
  const ids = ca.certificates.map(({ fingerprint }) => fingerprint);
  const [first] = ca.certificates;
  const older = change.old.certificate.fingerprint;
  const newer = change.new.certificate.fingerprint;
  if (first === undefined || (first.fingerprint !== older && first.fingerprint !== newer)) {
    const found = ids.map(short).join(', ') || 'nothing';
    const reason = `${path} holds ${found}; expected the old ${short(older)} or the new ${short(newer)} first`;
    return { stage: 'Foreign', reason };
  }
  const key = ca.keyFingerprint();
  if (key !== first.publicKeyFingerprint) {
    const found = key === undefined ? 'no key' : `the key ${short(key)}`;
    const reason = `${path} holds ${found}; expected that of its first certificate, ${short(first.publicKeyFingerprint)}`;
    return { stage: 'Foreign', reason };
  }
  if (first.fingerprint === older) return { stage: ids.includes(newer) ? 'Accepting' : 'Before' };
  return { stage: ids.includes(older) ? 'Issuing' : 'Dropping' };
}

function render(ca: IssuingCa, change: CaChange, stage: RenderStage): Edit[] {
  const ours = wanted(change, stage);
  const ids = new Set([change.old.certificate.fingerprint, change.new.certificate.fingerprint]);
  // Other CAs stay trusted, after the old and new ones.
  const others = ca.certificates.filter(({ fingerprint }) => !ids.has(fingerprint));
  const bundle = [...ours, ...others];
  const isSame =
    bundle.length === ca.certificates.length &&
    bundle.every(({ fingerprint }, index) => fingerprint === ca.certificates[index]?.fingerprint);
  if (isSame) return ca.terminate();
  const signer = stage === 'Accepting' ? change.old : change.new;
  const keepsKey = ca.keyFingerprint() === signer.certificate.publicKeyFingerprint;
  return ca.set(writeCertificates(bundle), keepsKey ? undefined : signer.key);
}

function driftOf(
  path: string,
  ca: IssuingCa | undefined,
  change: CaChange,
  stage: RenderStage,
): Omit<DriftItem, 'target'>[] {
  const ours = wanted(change, stage);
  const name = ({ fingerprint }: Certificate) => {
    if (fingerprint === change.old.certificate.fingerprint) return `old CA ${short(fingerprint)}`;
    if (fingerprint === change.new.certificate.fingerprint) return `new CA ${short(fingerprint)}`;
    return `other CA ${short(fingerprint)}`;
  };
  const rotated = [change.old.certificate.fingerprint, change.new.certificate.fingerprint];
  const drift: Omit<DriftItem, 'target'>[] = [];
  const expected = ours.map(name).join(', then ');
  const found = (ca?.certificates ?? [])
    .filter(({ fingerprint }, index) => index === 0 || rotated.includes(fingerprint))
    .map(name);
  if (found.join(', then ') !== expected) {
    drift.push({ field: `${path}.crt`, expected, found: found.join(', then ') || 'nothing' });
  }
  const expectedKey = `key ${short(ours[0]?.publicKeyFingerprint ?? '')}`;
  const key = ca?.keyFingerprint();
  const foundKey = key === undefined ? 'no key' : `key ${short(key)}`;
  if (expectedKey !== foundKey) drift.push({ field: `${path}.key`, expected: expectedKey, found: foundKey });
  return drift;
}
