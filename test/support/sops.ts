import { generateX25519Identity, identityToRecipient } from 'age-encryption';

/** An age key pair, and an environment in which sops has only that key. */
export interface SopsUser {
  readonly recipient: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Generates a key pair. */
export async function aSopsUser(): Promise<SopsUser> {
  const identity = await generateX25519Identity();
  return { recipient: await identityToRecipient(identity), env: { PATH: process.env.PATH, SOPS_AGE_KEY: identity } };
}
