import { cacheDirectory } from './artefact.ts';

/** What a download or a build may need, to find its proxy, its mirror and its caches. */
const FOR_BUILDS = /^(HOME$|XDG_|GIT_(CONFIG|SSL|SSH|ASKPASS))|_proxy$/i;

/** What else tells Ichor, or a program that the tests run, about the user's repositories, clusters, keys or shell. */
const PERSONAL = [
  /^(GIT_|KUBE(?!BUILDER_)|TALOS|HELM_|ETCD|SOPS_)/,
  /^(ICHOR_PASSPHRASE|ICHOR_FAILPOINT|GNUPGHOME|POD_NAME|BASH_ENV|ZDOTDIR|CDPATH|FORCE_COLOR)$/,
];

const SAVED = 'ICHOR_BUILD_SETTINGS';

/** Removes the user's settings from `env`, and gives it another home directory. The build cache stays where it is. */
export function hideUserSettings(env: NodeJS.ProcessEnv, home: string): void {
  env.ICHOR_CACHE = cacheDirectory(env);
  env[SAVED] ??= JSON.stringify(Object.fromEntries(Object.entries(env).filter(([name]) => FOR_BUILDS.test(name))));
  for (const name of Object.keys(env)) {
    if ([FOR_BUILDS, ...PERSONAL].some((pattern) => pattern.test(name))) delete env[name];
  }
  Object.assign(env, { HOME: home, GIT_CONFIG_NOSYSTEM: '1' });
}

/** The variables that give a download or a build the user's settings again. Empty outside a test run. */
export function buildSettings(env: NodeJS.ProcessEnv = process.env): NodeJS.ProcessEnv {
  const saved = env[SAVED];
  return saved === undefined ? {} : { HOME: undefined, GIT_CONFIG_NOSYSTEM: undefined, ...JSON.parse(saved) };
}
