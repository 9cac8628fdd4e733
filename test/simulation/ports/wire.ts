import type { Connections } from '../../../internal/engine/index.ts';
import { splitAddress } from '../../../pkg/net/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import type { CallLog } from './call-log.ts';

/** One call as the network sees it. */
export interface Transmission {
  /** The address of every host that can read the call, including a node whose apid only forwards it. */
  readonly hosts: readonly string[];
  readonly call: string;
  /** The call's arguments and bearer token as text, with every secret in plain text. */
  content(): string;
}

/** Reports every call of these connections to `log.onSend`. The key of a client certificate is never sent. */
export function tapped(connections: Connections, log: CallLog): Connections {
  const send = (hosts: readonly string[], call: string, sent: unknown): void =>
    log.onSend?.({ hosts, call, content: () => textOf(sent) });

  function tap<T extends object>(client: T, hosts: readonly string[], always?: unknown): T {
    const members = Reflect.ownKeys(client).map((name) => {
      const member: unknown = Reflect.get(client, name);
      if (name === 'etcd') return [name, tap(member as object, hosts)];
      if (typeof member !== 'function' || LOCAL_METHODS.includes(name)) return [name, member];
      const method = (...args: unknown[]): unknown => {
        send(hosts, String(name), [always, args]);
        return member(...args);
      };
      return [name, method];
    });
    return Object.fromEntries(members);
  }

  return {
    talos(options) {
      const hosts = [options.address, ...(options.node === undefined ? [] : [options.node])];
      return tap(connections.talos(options), hosts.map(hostOf));
    },
    kube(options) {
      const { credentials, server } = options;
      const token = credentials.kind === 'token' ? credentials.token : undefined;
      return tap(connections.kube(options), [hostOf(new URL(server).host)], token);
    },
    etcd: async (options) => tap(await connections.etcd(options), [options.host]),
    probeTls: connections.probeTls,
    probeHttps(probe) {
      send([probe.address], 'probeHttps', [probe.path, probe.headers]);
      return connections.probeHttps(probe);
    },
    probeTrustd(options) {
      send([options.host], 'probeTrustd', options.token);
      return connections.probeTrustd(options);
    },
  };
}

/** The client methods that send nothing over the network. */
const LOCAL_METHODS: readonly (string | symbol)[] = ['use', 'reconnect', 'close', Symbol.dispose];

function hostOf(address: string): string {
  return splitAddress(address, 0).host;
}

function textOf(value: unknown): string {
  if (value instanceof Secret) return value.expose();
  if (value instanceof Uint8Array) return Buffer.from(value).toString('latin1');
  if (typeof value === 'object' && value !== null) return Object.values(value).map(textOf).join('\n');
  return typeof value === 'string' ? value : '';
}
