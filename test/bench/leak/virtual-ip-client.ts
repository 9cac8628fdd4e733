import { statSync } from 'node:fs';
import { get } from 'node:https';
import { credentialsIn } from '../../e2e/kubeconfig-credentials.ts';
import { sayOnStderr } from '../../support/clock-lines.ts';

const EVERY_MS = 100;
const TIMEOUT_MS = 3_000;

/** What a client outside the cluster saw. */
export interface VirtualIpFigures {
  readonly requests: number;
  readonly failed: number;
  /** Failures by HTTP status or error code. */
  readonly causes: Readonly<Record<string, number>>;
}

/**
 * Calls `server` ten times a second while `work` runs, on new connections and without a retry. Like an operator's
 * client, it takes over a new kubeconfig as soon as that is in the file.
 */
export async function countVirtualIp<T>(
  server: string,
  kubeconfig: string,
  work: () => Promise<T>,
): Promise<{ result: T; virtualIp: VirtualIpFigures }> {
  const outcomes: Promise<string>[] = [];
  let loaded = { at: statSync(kubeconfig).mtimeMs, credentials: credentialsIn(kubeconfig) };
  const timer = setInterval(() => {
    const at = statSync(kubeconfig, { throwIfNoEntry: false })?.mtimeMs ?? loaded.at;
    if (at !== loaded.at) loaded = { at, credentials: credentialsIn(kubeconfig) };
    const report = (outcome: string): string => {
      if (outcome !== '200') sayOnStderr(`virtual IP: 1 failed: ${outcome}`);
      return outcome;
    };
    outcomes.push(ask(server, loaded.credentials).then(report));
  }, EVERY_MS);
  const result = await work().finally(() => clearInterval(timer));
  const failures = (await Promise.all(outcomes)).filter((outcome) => outcome !== '200');
  const causes: Record<string, number> = {};
  for (const cause of failures) causes[cause] = (causes[cause] ?? 0) + 1;
  return { result, virtualIp: { requests: outcomes.length, failed: failures.length, causes } };
}

function ask(server: string, credentials: ReturnType<typeof credentialsIn>): Promise<string> {
  return new Promise((resolve) => {
    const fail = (error: NodeJS.ErrnoException): void => resolve(error.code ?? error.name);
    const options = { ...credentials, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) };
    get(`${server}/api/v1/namespaces/default`, options, (response) => {
      response.on('error', fail).on('end', () => resolve(String(response.statusCode)));
      response.resume();
    }).on('error', fail);
  });
}
