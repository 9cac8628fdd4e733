import type { Args, ExtraArgs } from '../../../pkg/machineconfig/extra-args.ts';

/** The effective flags of a control plane's API server and etcd that a key rotation depends on. */
export interface ServerFlags {
  /** `--service-account-max-token-expiration`: no requested token lives longer. Unlimited if `undefined`. */
  readonly maxTokenSeconds: number | undefined;
  /** `--service-account-extend-token-expiration`: a pod's default token stays valid for a year. */
  readonly extendsTokens: boolean;
  /** `--etcd-prefix`, with a slash at each end. */
  readonly etcdPrefix: string;
  /** The resources that `--etcd-servers-overrides` keeps in another etcd: `events`, `deployments.apps`. */
  readonly storedElsewhere: readonly string[];
  /** `--etcd-compaction-interval`. 0 turns compaction off. */
  readonly compactionSeconds: number;
  /** etcd's `--quota-backend-bytes`, as configured. A running etcd keeps the value that it started with. */
  readonly etcdQuotaBytes: number;
  /** The paths in the API server's pod that come from the host. */
  readonly mounts: readonly string[];
}

const TALOS_MOUNTS = [
  '/system/secrets/kubernetes/kube-apiserver',
  '/system/config/kubernetes/kube-apiserver',
  '/var/log/audit/kube',
];
const DEFAULT_QUOTA_BYTES = 2 * 1024 ** 3;
const UNIT_SECONDS: Readonly<Record<string, number>> = { h: 3_600, m: 60, s: 1, ms: 1e-3 };

/** Applies a config's `extraArgs` to the defaults of Talos, Kubernetes and etcd. */
export function serverFlagsOf({ apiServer, etcd, apiServerMounts = [] }: ExtraArgs): ServerFlags {
  const last = (name: string): string | undefined => apiServer.get(name)?.at(-1);
  const overrides = (apiServer.get('etcd-servers-overrides') ?? []).flatMap((value) => value.split(','));
  return {
    maxTokenSeconds: secondsOf(last('service-account-max-token-expiration') ?? '0') || undefined,
    extendsTokens: !/^(0|f|false)$/i.test(last('service-account-extend-token-expiration') ?? ''),
    etcdPrefix: `/${last('etcd-prefix') ?? 'registry'}/`.replaceAll(/\/+/g, '/'),
    storedElsewhere: overrides.map(overriddenResource),
    compactionSeconds: secondsOf(last('etcd-compaction-interval') ?? '5m'),
    etcdQuotaBytes: quotaOf(etcd.get('quota-backend-bytes')?.at(-1)),
    mounts: [...TALOS_MOUNTS, ...apiServerMounts],
  };
}

/** The quota that a value of `--quota-backend-bytes` means: 0 is the default, and a negative value is no quota. */
export function quotaOf(value: string | undefined): number {
  const bytes = Number(value?.replaceAll('_', ''));
  return bytes < 0 ? Number.POSITIVE_INFINITY : bytes || DEFAULT_QUOTA_BYTES;
}

/** The URLs at which outside verifiers get the token keys, except those at the cluster's endpoint or Service. */
export function issuerUrlsOf(
  args: Args,
  configured: { readonly issuerUrl: string | undefined; readonly endpoint: string | undefined },
): string[] {
  const hostOf = (url: string | undefined): string | undefined => URL.parse(url ?? '')?.hostname;
  const isExternal = (url: string | undefined): url is string =>
    url !== undefined &&
    hostOf(url) !== hostOf(configured.endpoint) &&
    !/^kubernetes\.default($|\.)/.test(hostOf(url) ?? url);
  // New tokens name the first issuer.
  const issuer = args.get('service-account-issuer')?.[0] ?? configured.issuerUrl;
  return [issuer, args.get('service-account-jwks-uri')?.at(-1)].filter(isExternal);
}

/** The resource in an `--etcd-servers-overrides` entry: `group/resource#servers` gives `resource.group`. */
function overriddenResource(override: string): string {
  const [group, plural] = override.split(/[/#]/);
  return [plural, group].filter(Boolean).join('.');
}

/** Converts a Go duration, such as `1h30m`, to seconds. */
function secondsOf(duration: string): number {
  return [...duration.matchAll(/([\d.]+)([^\d.]+)/g)].reduce(
    (sum, [, count, unit = '']) => sum + Number(count) * (UNIT_SECONDS[unit] ?? 0),
    0,
  );
}
