import { Agent, request } from 'node:https';

/** The client certificate, its key and the trusted CA, in PEM. */
export interface TrafficCredentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** The URL of the HTTP proxy that their kubeconfig names. */
  readonly proxy?: string | undefined;
}

/** One request that the demo's background traffic sends to an API server. */
export interface Call {
  readonly method: 'GET' | 'PATCH';
  readonly path: string;
  readonly body?: string;
}

/** The server responded, but with an error status. */
export class BadAnswerError extends Error {
  override readonly name = 'BadAnswerError';
}

/** Creates a connection pool for these credentials, with one keep-alive HTTPS agent per server. */
export function connect({ ca, cert, key, proxy }: TrafficCredentials) {
  const route = proxy === undefined ? {} : { proxyEnv: { HTTPS_PROXY: proxy } };
  const agents = new Map<string, Agent>();
  const close = () => {
    for (const agent of agents.values()) agent.destroy();
  };
  return {
    agentOf(server: string): Agent {
      return agents.getOrInsertComputed(
        server,
        () => new Agent({ keepAlive: true, ca, cert, key, maxFreeSockets: 8, ...route }),
      );
    },
    close,
    /** Closes the connections after a delay, so that requests in flight can finish. */
    closeWhenIdle: () => setTimeout(close, 5_000).unref(),
  };
}

/** Sends a request once. Resolves with the body on success, and otherwise rejects with the status or error. */
export function ask(options: Call & { server: string; agent: Agent; timeoutMs: number }): Promise<string> {
  const { server, agent, timeoutMs, method, path, body } = options;
  return new Promise((resolve, reject) => {
    const headers = body === undefined ? {} : { 'content-type': 'application/apply-patch+yaml' };
    const asked = request(`${server}${path}`, { method, agent, headers }, (answer) => {
      let text = '';
      answer.setEncoding('utf8');
      answer.on('data', (chunk: string) => {
        text += chunk;
      });
      answer.on('error', reject);
      answer.on('end', () => {
        if (answer.statusCode !== undefined && answer.statusCode < 300) resolve(text);
        else reject(new BadAnswerError(`status ${answer.statusCode}: ${text.slice(0, 200)}`));
      });
    });
    const timer = setTimeout(() => asked.destroy(new Error(`no answer in ${timeoutMs} ms`)), timeoutMs);
    asked.on('close', () => clearTimeout(timer));
    asked.on('error', reject);
    asked.end(body);
  });
}
