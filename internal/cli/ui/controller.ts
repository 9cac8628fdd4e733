import { ROTATION_POLICY } from '../../../api/v1alpha1/resources/index.ts';
import type { ControllerContext } from '../../controller/context.ts';
import { startInformer } from '../../controller/informer.ts';
import { createKubernetesFleet } from '../../operations/fleet/kubernetes.ts';
import { createKubernetesAccess } from '../../server/access/kubernetes.ts';
import type { ListenAddress } from '../../server/listener.ts';
import { startServer } from '../../server/server.ts';
import { CliError } from '../cli-error.ts';
import { type OptionValues, text } from '../command.ts';
import { listenAddress } from '../controller/flags.ts';

/** Where the controller serves the web UI, if it does. Errors: `usage`. */
export function uiAddressOf(options: OptionValues): ListenAddress | undefined {
  const [address, certFile, keyFile] = ['uiAddress', 'uiTlsCert', 'uiTlsKey'].map((name) => text(options, name));
  if (address && certFile && keyFile) return { ...listenAddress('--ui-address', address), tls: { certFile, keyFile } };
  if (!address && !certFile && !keyFile) return undefined;
  throw new CliError(
    'usage',
    '--ui-address, --ui-tls-cert and --ui-tls-key must be used together',
    'The web UI receives Kubernetes tokens, so it requires TLS.',
  );
}

/** Starts the controller's web UI. Every replica serves it, not only the one that runs an operation. */
export async function serveControllerUi(
  context: ControllerContext,
  address: ListenAddress,
  version: string,
): Promise<AsyncDisposable> {
  const { client, connections, clock, log } = context;
  const fleet = createKubernetesFleet({ ...context, policies: startInformer(ROTATION_POLICY, context) });
  const server = await startServer({
    address,
    fleet,
    access: createKubernetesAccess(client, log),
    connections,
    clock,
    log,
    version,
  });
  log.info('web UI started', { uiPort: server.port });
  return server;
}
