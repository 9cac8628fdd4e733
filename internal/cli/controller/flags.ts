import type { ControllerOptions } from '../../controller/context.ts';
import { settingsOf } from '../../operations/request.ts';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { CliError } from '../cli-error.ts';
import { list, type OptionValues, text } from '../command.ts';
import { parseSeconds } from '../duration.ts';

export interface ControllerFlags
  extends Pick<ControllerOptions, 'namespaces' | 'settings' | 'resyncMs' | 'allowedHooks'> {
  readonly listen: { readonly host: string | undefined; readonly port: number };
}

/** Parses the flags of `ichor controller`. Errors: `usage`, naming the invalid flag. */
export function controllerFlags(options: OptionValues): ControllerFlags {
  const allowedHooks = list(options, 'allowEvacuationHook') ?? [];
  const relative = allowedHooks.find((path) => !path.startsWith('/'));
  if (relative !== undefined)
    throw new CliError('usage', `--allow-evacuation-hook: "${relative}" is not an absolute path`);
  const { aggregatorSettleMs, rebootRetryMs } = DEFAULT_SETTINGS;
  const settleMs = duration('--settle', text(options, 'settle'), aggregatorSettleMs);
  return {
    allowedHooks,
    namespaces: list(options, 'namespace'),
    listen: listenAddress('--listen', text(options, 'listen') ?? ''),
    resyncMs: duration('--resync', text(options, 'resync'), 86_400_000) ?? 300_000,
    settings: {
      ...settingsOf(settleMs === undefined ? {} : { settleMs }),
      rebootRetryMs: duration('--reboot-retry', text(options, 'rebootRetry'), rebootRetryMs) ?? rebootRetryMs,
    },
  };
}

function duration(flag: string, given: string | undefined, mostMs: number): number | undefined {
  if (given === undefined) return undefined;
  const ms = (parseSeconds(given) ?? 0) * 1_000;
  if (ms >= 1_000 && ms <= mostMs) return ms;
  throw new CliError('usage', `${flag}: expected a duration from 1s to ${mostMs / 60_000}m, got "${given}"`);
}

/** `HOST:PORT`, `[IPv6]:PORT`, or `:PORT` for all interfaces. */
export function listenAddress(flag: string, given: string): ControllerFlags['listen'] {
  const [, bracketed, host, port] = /^(?:\[(.+)\]|([^:]+))?:(\d+)$/.exec(given) ?? [];
  if (Number(port) <= 65_535) return { host: bracketed ?? host, port: Number(port) };
  throw new CliError('usage', `${flag}: expected HOST:PORT or :PORT, got "${given}"`);
}
