import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { hostname } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import { startController } from '../../controller/controller.ts';
import { serveProbes } from '../../controller/http.ts';
import { connectManagement } from '../../store/kubernetes/index.ts';
import type { Logger } from '../../telemetry/index.ts';
import { createStreamLogger } from '../../telemetry/stream-logger.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import { overlaid } from '../environment.ts';
import type { ExitName } from '../exit-codes.ts';
import { serveControllerUi, uiAddressOf } from '../ui/controller.ts';
import { controllerFlags } from './flags.ts';

/** `ichor controller`: runs until SIGTERM or SIGINT. */
export async function runController({ options, environment }: Invocation): Promise<ExitName> {
  const { env, clock, workingDirectory, interrupted, version } = environment;
  const { listen, ...flags } = controllerFlags(options);
  const uiAddress = uiAddressOf(options);
  // Limit heap growth. On a large host, V8 lets the heap grow to several times its live size between full collections.
  setFlagsFromString('--heap-growing-percent=25');
  const log = createStreamLogger(environment.stderr, text(options, 'logLevel') ?? 'info');
  using management = await connectManagement({
    kubeconfig: text(options, 'kubeconfig'),
    context: text(options, 'context'),
    env,
    workingDirectory,
    clock,
  });
  await using controller = startController({
    ...flags,
    ...{ management, clock, log, env },
    // Add a random suffix: a restarted container keeps its pod's name, but must not inherit the old process's Leases.
    identity: `${env.POD_NAME ?? hostname()}_${randomBytes(4).toString('hex')}`,
    // The controller restarts itself like any workload, and its successor resumes.
    connections: overlaid(await environment.connections(), { ownPod: undefined }),
    beforeFirstReboot: env.ICHOR_FAILPOINT === 'before-first-reboot' ? () => crash(log) : undefined,
  });
  using probes = await serveProbes(controller, listen).catch((error: Error) => {
    throw new CliError('usage', `--listen: ${error.message}`, 'Choose a free address.', error);
  });
  await using _ui = uiAddress && (await serveControllerUi(controller.context, uiAddress, version));
  log.info('controller started', {
    version,
    server: management.client.server,
    namespace: flags.namespaces?.join(),
    port: probes.port,
  });
  if (!interrupted.aborted) await once(interrupted, 'abort');
  log.info('shutting down');
  // Stop the controller first, so that the health probes keep answering until its current steps have finished.
  await controller[Symbol.asyncDispose]();
  // Force the exit, because calls to unreachable nodes would keep the process alive until their deadlines.
  setTimeout(() => process.exit(0), 500).unref();
  return 'ok';
}

/** Exits without cleanup. Process 1 of a container cannot send itself SIGKILL. */
function crash(log: Logger): never {
  log.warn('failpoint', { name: 'before-first-reboot' });
  process.exit(137);
}
