import { once } from 'node:events';
import { resolve } from 'node:path';
import { createDirectoryFleet } from '../../operations/fleet/directory.ts';
import { createEvacuationHook } from '../../operations/hook/evacuation-hook.ts';
import { operationUnderWay } from '../../operations/operations.ts';
import { settingsOf } from '../../operations/request.ts';
import { createLocalAccess } from '../../server/access/local.ts';
import { startServer } from '../../server/server.ts';
import { createSilentLogger, type Logger } from '../../telemetry/index.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { openCluster } from '../open-cluster.ts';
import { acceptedSelection } from '../open-target.ts';
import { printLine } from '../output.ts';
import { requester } from '../requester.ts';
import { settleOf } from '../rotate/request.ts';
import { checkRecipients, checkSealing } from '../rotate/sealing.ts';

/** `ichor ui`: serves until it is interrupted. */
export async function serveUi(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const { clock, interrupted: signal, version, env } = environment;
  const port = portOf('--port', text(options, 'port') ?? '0');
  const rehearsal = settleOf(text(options, 'settle'));
  await using cluster = await openCluster(invocation, { bundle: true });
  const { store, files, directory } = cluster;
  await checkRecipients(options, store);
  await checkSealing(store);

  const log: Logger = {
    ...createSilentLogger(),
    warn: (event, fields) =>
      printLine(environment.stderr, `Warning: ${event}${fields?.error ? `: ${fields.error}` : ''}`),
  };
  const connections = await environment.connections();
  const ports = { store, connections, clock, evacuation: createEvacuationHook({ env, directory, signal }) };
  const access = createLocalAccess(await requester(invocation, cluster));
  // The user runs the UI's commands in another terminal, and perhaps in another directory.
  const identity = text(options, 'identity');
  const repeated = { ...options, ...(identity && { identity: resolve(environment.workingDirectory, identity) }) };
  await using fleet = createDirectoryFleet({ ports, files, settings: settingsOf(rehearsal), log, signal }, (command) =>
    acceptedSelection({ ...invocation, options: repeated }, cluster, command),
  );
  await using server = await startServer({
    address: { port },
    fleet,
    access,
    connections,
    clock,
    log,
    version,
    ...rehearsal,
  });
  // Browsers never send the fragment, so the token stays out of logs and referrers.
  output.say(`Open http://127.0.0.1:${server.port}/#token=${access.token}`);
  output.say('The link grants admin access to this cluster. Press Ctrl-C to stop.');
  if (!signal.aborted) await once(signal, 'abort');

  const active = await operationUnderWay(store);
  if (active !== undefined)
    output.say(`Operation ${active.metadata.name} is not finished. To resume it, run ichor ui again.`);
  return 'ok';
}

function portOf(flag: string, given: string): number {
  if (/^\d{1,5}$/.test(given) && Number(given) <= 65_535) return Number(given);
  throw new CliError('usage', `${flag} must be a number from 0 to 65535, not "${given}"`);
}
