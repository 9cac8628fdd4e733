import type { Target } from '../../../api/v1alpha1/index.ts';
import { CLUSTER_LABEL } from '../../../api/v1alpha1/resources/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import type { CensusOptions } from '../../../pkg/etcd/index.ts';
import { readStoredSecret, type SecretContent } from '../../../pkg/etcd/stored-secret.ts';
import { isKubeError, type KubeClient } from '../../../pkg/kube/index.ts';
import type { KubeObject } from '../../../pkg/kube/objects.ts';
import { planesLoggingSecrets } from '../../engine/clients/audit-policy.ts';
import type { SecretCopies } from '../../rotation/owner-steps/copies.ts';
import { readCurrentKeys } from '../../store/retired-keys.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { copyMatcher } from './match.ts';

/** The most that a plan spends on listing Secrets. */
export const LIST_LIMITS = { bytes: 16 * 2 ** 20, ms: 20_000 } as const;
const PAGE = { first: 4, most: 100, bytes: 2 ** 20 } as const;

/**
 * The rotation has its own steps for the two kinds of token. A Helm release is large, and any Secret that it renders is
 * searched anyway.
 */
const SKIPPED_TYPES = ['helm.sh/release.v1', 'kubernetes.io/service-account-token', 'bootstrap.kubernetes.io/token'];

/** One search of the cluster's Secrets. It keeps only names. */
export interface CopySearch {
  /** Takes each entry of a scan of etcd, if the plan makes one. */
  readonly visit: NonNullable<CensusOptions['visit']>;
  /** Lists the Secrets, unless a scan has read them all or an audit log would get them. A failure only makes the result incomplete. */
  finish(): Promise<SecretCopies>;
}

interface Page {
  readonly metadata?: { readonly continue?: string };
  readonly items?:
    | readonly (KubeObject & { readonly type?: string; readonly data?: Record<string, string | null> })[]
    | null;
}

/** Prepares a search for the Secrets that a rotation of `targets` makes stale. */
export async function searchCopies(
  { store, view, clock }: ClusterContext,
  targets: readonly Target[],
): Promise<CopySearch> {
  const { bundle, path } = await store.readBundle();
  const matches = copyMatcher(bundle, await readCurrentKeys(store, bundle), targets);
  const [names, credentials] = [new Set<string>(), new Set<string>()];
  let isScanned: boolean | undefined;
  function check(secret: SecretContent): void {
    const isBundle = `${path}/`.startsWith(`Secret ${secret.name}/`);
    const found = isMaintained(secret) || isBundle ? [] : secret.values.flatMap((value) => matches(value) ?? []);
    if (found.length > 0) names.add(secret.name);
    if (found.includes('credential')) credentials.add(secret.name);
  }
  async function list(): Promise<boolean> {
    const planes = await view.controlPlanes();
    if ((await planesLoggingSecrets(view.session, planes, ['list'])).length > 0) return false;
    // Share the limits among the API servers that are tried.
    const budget = { bytes: LIST_LIMITS.bytes, endsAt: clock.monotonic() + LIST_LIMITS.ms, clock };
    return view.session.anyKube(planes, (client) => listSecrets(client, budget, check));
  }
  return {
    visit(entry, directory, key) {
      if (directory !== 'secrets' || entry.key.includes('/sh.helm.release.v1.')) return;
      const secret = readStoredSecret(entry, key);
      isScanned = isScanned !== false && secret !== undefined;
      if (secret !== undefined) check(secret);
    },
    async finish() {
      const isComplete = isScanned === true || (await list().catch(() => false));
      return { names: [...names].sort(), credentials: [...credentials].sort(), isComplete };
    },
  };
}

/** Whether Kubernetes, Helm, Talos or Ichor maintains this Secret. */
function isMaintained({ type, labelKeys, ownerApiVersions }: SecretContent): boolean {
  return (
    SKIPPED_TYPES.includes(type) ||
    labelKeys.includes(CLUSTER_LABEL) ||
    ownerApiVersions.some((each) => each.startsWith('talos.dev/'))
  );
}

/** Passes Secrets to `check` until the budget is spent. Returns whether it reached the end. */
async function listSecrets(
  client: KubeClient,
  budget: { bytes: number; readonly endsAt: number; readonly clock: Clock },
  check: (secret: SecretContent) => void,
): Promise<boolean> {
  let limit: number = PAGE.first;
  let next: string | undefined;
  while (budget.bytes > 0 && budget.clock.monotonic() < budget.endsAt) {
    const page = await client
      .request<Page>({
        method: 'GET',
        path: '/api/v1/secrets',
        query: { fieldSelector: SKIPPED_TYPES.map((type) => `type!=${type}`).join(), limit, continue: next },
        maxReplyBytes: budget.bytes,
        deadlineMs: Math.ceil(budget.endsAt - budget.clock.monotonic()),
        doing: 'search the Secrets for copies',
      })
      .catch((error: unknown) => {
        if (!isKubeError(error, 'too-large')) throw error;
      });
    if (!page) return false;
    contentsOf(page).forEach(check);
    next = page.metadata?.continue;
    if (!next) return true;
    const bytes = JSON.stringify(page).length;
    budget.bytes -= bytes;
    limit = Math.min(Math.ceil((limit * PAGE.bytes) / bytes), limit * 2, PAGE.most);
  }
  return false;
}

function contentsOf({ items }: Page): SecretContent[] {
  return (items ?? []).map(({ metadata, type = '', data }) => ({
    name: `${metadata.namespace}/${metadata.name}`,
    type,
    labelKeys: Object.keys(metadata.labels ?? {}),
    ownerApiVersions: metadata.ownerReferences?.map(({ apiVersion }) => apiVersion) ?? [],
    values: Object.values(data ?? {}).map((value) => Buffer.from(value ?? '', 'base64')),
  }));
}
