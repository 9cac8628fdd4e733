import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { type CertificateAndKey, createCa, readX509 } from '../../../pkg/pki/index.ts';

/** Where an engine gets its new CAs. */
export type KeySource = (target: CaTarget) => Promise<CertificateAndKey>;

/** The possible defects of a new CA. `same` means the same as in the old CA. */
export const KEY_FLAWS = ['fails', 'wrong-key', 'same-ca', 'same-identifier', 'same-serial', 'short-serial'] as const;

/** One of {@link KEY_FLAWS}. */
export type KeyFlaw = (typeof KEY_FLAWS)[number];

/** A key source that is broken for one target. */
export interface KeySourceFault {
  readonly target: CaTarget;
  readonly flaw: KeyFlaw;
  /** How long the fault lasts from the start of the simulation. It is permanent by default. */
  readonly forMs?: number;
}

/** Returns a source of pre-generated new CAs. While `fault` lasts, it fails or gives a flawed CA for that target. */
export function keySourceOf(world: World<Mint>, fault: KeySourceFault | undefined): KeySource {
  const { clock, mint } = world;
  return async (target) => {
    if (fault?.target !== target || clock.monotonic() >= (fault.forMs ?? Number.POSITIVE_INFINITY))
      return mint.ca(target, 1);
    world.trace(`key source: ${fault.flaw}`);
    return clock.hold(flawed(mint, fault));
  };
}

/** `createCa` requests this many random bytes for the serial number, and more for the key identifier. */
const SERIAL_BYTES = 16;

async function flawed(mint: Mint, { target, flaw }: KeySourceFault): Promise<CertificateAndKey> {
  const [old, sound] = [mint.ca(target, 0), mint.ca(target, 1)];
  const [before, after] = [readX509(old.certificate.der), readX509(sound.certificate.der)];
  const create = (serial: Uint8Array, identifier: Uint8Array = new Uint8Array()) =>
    createCa(target, {
      now: sound.certificate.notBefore,
      random: (bytes) => (bytes === SERIAL_BYTES ? serial : identifier),
    });
  switch (flaw) {
    case 'fails':
      throw new Error('the random generator has no entropy');
    case 'wrong-key':
      return { ...sound, key: mint.leaf(sound.certificate.fingerprint).key };
    case 'same-ca':
      return old;
    case 'same-identifier':
      return create(after.serial, before.subjectKeyId);
    case 'same-serial':
      return create(before.serial, after.subjectKeyId);
    case 'short-serial':
      return create(Uint8Array.of(7), after.subjectKeyId);
  }
}
