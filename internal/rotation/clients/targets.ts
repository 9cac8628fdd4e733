import type { ClientApi, CredentialKind } from '../../../api/v1alpha1/clients.ts';
import type { Caller } from './model.ts';

/** What replacing one secret means for the clients of an API. */
interface ClientTarget {
  readonly name: string;
  readonly api: ClientApi;
  /** The kinds of credential that stop working when the secret is replaced. */
  readonly credentials: readonly CredentialKind[];
  /**
   * The secret is a CA that also signs the server certificates, so every client of the API must trust the new one by
   * Issuing.
   */
  readonly isServerCa?: true;
  /** The credential's ID is part of the user name, and the secret changes at the start of the rotation. */
  readonly isNamedByUser?: true;
}

const TARGETS: readonly ClientTarget[] = [
  { name: 'kubernetes', api: 'kubernetes', credentials: ['certificate', 'unknown'], isServerCa: true },
  { name: 'service-account', api: 'kubernetes', credentials: ['token'] },
  { name: 'bootstrap-token', api: 'kubernetes', credentials: ['bootstrap-token'], isNamedByUser: true },
  { name: 'talos', api: 'talos', credentials: ['certificate'], isServerCa: true },
];

/** The CA that Ichor identifies in the subject of each new Talos client certificate. */
export const MARKED_CA = 'talos';

/** Those of an operation's targets that concern clients. */
export function clientTargets(targets: readonly string[]): ClientTarget[] {
  return TARGETS.filter(({ name }) => targets.includes(name));
}

/** The APIs whose clients hold credentials of these targets. */
export function apisOf(targets: readonly string[]): ClientApi[] {
  return [...new Set(clientTargets(targets).map(({ api }) => api))];
}

/** The target, among these, whose rotation invalidates a caller's credential. */
export function targetOf(
  { api, credential }: Pick<Caller, 'api' | 'credential'>,
  targets: readonly string[],
): ClientTarget | undefined {
  return clientTargets(targets).find((target) => target.api === api && target.credentials.includes(credential));
}
