import { randomUUID } from 'node:crypto';
import type { ApplyMode } from '../../../pkg/talos/index.ts';
import {
  type ApplyConfigurationRequest,
  ApplyConfigurationRequest_Mode,
  type ApplyConfigurationResponse,
  MachineServiceService,
  MemoryResponse,
  ProcessesResponse,
  type ServiceInfo,
  SystemStatResponse,
} from '../../../proto/generated/talos/machine.ts';
import {
  applyConfiguration,
  beginReboot,
  checkApidRestart,
  containerStatusesOf,
  containersOf,
  namesApiServer,
  restartApid,
  restartKubelet,
  stopApiServer,
  stopWorkloadContainer,
  workloadContainers,
} from '../../simulator/index.ts';
import type { Boot } from './boot.ts';
import { differenceOf } from './difference.ts';
import { type Call, CODE, GrpcError, type Route, unary } from './grpc.ts';
import type { ServiceRecord } from './service-log.ts';
import { answering, type Session } from './session.ts';
import { checkFields } from './strict.ts';

const MODES = Object.fromEntries(
  Object.entries(ApplyConfigurationRequest_Mode).map(([name, mode]) => [mode, name as ApplyMode]),
);

/** The Talos API methods for a node's version, config, reboots, services and processes. */
export const MACHINE_ROUTES: readonly Route<Session>[] = [
  unary(MachineServiceService.version, ({ boot }: Session) => ({
    messages: [
      {
        metadata: undefined,
        version: {
          tag: `v${boot.machine.version}`,
          sha: 'simulated',
          built: '',
          goVersion: '',
          os: 'linux',
          arch: 'amd64',
        },
        platform: { name: 'metal', mode: 'metal' },
        features: { rbac: true },
      },
    ],
  })),
  unary(MachineServiceService.hostname, ({ boot }: Session) => ({
    messages: [{ metadata: undefined, hostname: boot.machine.name }],
  })),
  unary(MachineServiceService.applyConfiguration, apply),
  unary(MachineServiceService.reboot, ({ boot }: Session, _request, call) => {
    const actorId = randomUUID();
    void afterReply(boot, call, () => {
      boot.expectReboot(actorId);
      beginReboot(boot.lab.world, boot.machine);
    });
    return { messages: [{ metadata: undefined, actorId }] };
  }),
  unary(MachineServiceService.serviceList, ({ boot }: Session) => ({
    messages: [{ metadata: undefined, services: boot.services.list().map(serviceInfo) }],
  })),
  unary(MachineServiceService.serviceStart, (session: Session, { id }) => {
    mayControl(session, id, 'start');
    return { messages: [{ metadata: undefined, resp: `Service "${id}" started` }] };
  }),
  unary(MachineServiceService.serviceStop, (session: Session, { id }) => {
    mayControl(session, id, 'stop');
    throw new GrpcError(CODE.unknown, `service "${id}" doesn't support stop operation via API`);
  }),
  unary(MachineServiceService.serviceRestart, (session: Session, { id }) => {
    mayControl(session, id, 'restart');
    const { lab, machine } = session.boot;
    restartKubelet(lab.world, machine);
    lab.changed();
    return { messages: [{ metadata: undefined, resp: `Service "${id}" restarted` }] };
  }),
  unary(MachineServiceService.restart, ({ boot }: Session, { namespace, id }, call) => {
    if (namespace === 'k8s.io') {
      const stop = namesApiServer(id) ? stopApiServer : stopWorkloadContainer;
      answering(() => stop(boot.lab.world, boot.machine, id));
      boot.lab.changed();
      return { messages: [{ metadata: undefined }] };
    }
    if (namespace !== 'system' || id !== 'apid') throw new GrpcError(CODE.unknown, `container "${id}" not found`);
    answering(() => checkApidRestart(boot.machine));
    // Restart apid only after replying, because a real apid finishes its calls before it exits.
    void afterReply(boot, call, () => restartApid(boot.lab.world, boot.machine));
    return { messages: [{ metadata: undefined }] };
  }),
  unary(MachineServiceService.containers, ({ boot }: Session, { namespace }) => {
    if (namespace === '') throw new GrpcError(CODE.invalidArgument, 'namespace is required');
    return { messages: [{ metadata: undefined, containers: namespace === 'k8s.io' ? containers(boot) : [] }] };
  }),
  unary(MachineServiceService.processes, ({ boot }: Session) =>
    ProcessesResponse.fromPartial({
      messages: [
        {
          processes: boot.services
            .list()
            .filter(({ state }) => state === 'Running')
            .map(({ id }, index) => ({
              pid: index + 2,
              ppid: 1,
              state: 'S',
              threads: 1,
              command: id,
              executable: id,
              args: id,
            })),
        },
      ],
    }),
  ),
  unary(MachineServiceService.memory, () =>
    MemoryResponse.fromPartial({ messages: [{ meminfo: { memtotal: 4_194_304n, memfree: 2_097_152n } }] }),
  ),
  unary(MachineServiceService.systemStat, ({ boot }: Session) =>
    SystemStatResponse.fromPartial({ messages: [{ bootTime: BigInt(bootTimeOf(boot)) }] }),
  ),
];

/** When the kernel came up, whole seconds since the epoch. */
export function bootTimeOf({ startedAt }: Session['boot']): number {
  return Math.floor(startedAt / 1_000);
}

function apply({ boot }: Session, request: ApplyConfigurationRequest): ApplyConfigurationResponse {
  const { lab, machine } = boot;
  const asked = {
    config: textOf(request.data),
    mode: MODES[request.mode] ?? 'REBOOT',
    dryRun: request.dryRun,
    ...(request.tryModeTimeout && {
      tryTimeoutMs: Number(request.tryModeTimeout.seconds) * 1_000 + request.tryModeTimeout.nanos / 1_000_000,
    }),
  };
  const before = machine.config;
  const result = answering(() => {
    // As in Talos, the mode is checked first: REBOOT is rejected even if the config is invalid.
    if (asked.mode !== 'REBOOT') checkFields(asked.config);
    return applyConfiguration(lab.world, machine, asked);
  });
  if (!asked.dryRun) lab.changed();
  const difference = asked.dryRun ? `\nConfig diff:\n\n${differenceOf(before, asked.config)}` : '';
  return {
    messages: [
      {
        metadata: undefined,
        warnings: [...result.warnings],
        mode: ApplyConfigurationRequest_Mode[result.mode],
        modeDetails: result.details + difference,
      },
    ],
  };
}

/** How long a node waits for the caller to read the reply before it reboots. */
const REPLY_READ_MS = 5_000;

/**
 * Runs `act` once the caller has read the reply. A real node takes seconds to go down, so its reply always arrives, and
 * a fast lab must behave the same.
 */
async function afterReply({ lab, machine, id }: Boot, call: Call, act: () => void): Promise<void> {
  const tooLate = new AbortController();
  const read = call.over().then(() => tooLate.abort());
  await Promise.race([read, lab.world.clock.sleep(REPLY_READ_MS, tooLate.signal).catch(() => undefined)]);
  if (machine.isRebooting || machine.bootId !== id) return;
  act();
  lab.changed();
}

function textOf(data: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(data);
  } catch {
    throw new GrpcError(CODE.invalidArgument, 'the configuration is not UTF-8 text');
  }
}

/** Only the kubelet can be started and restarted through the API (`internal/app/machined/pkg/system/services`). */
function mayControl({ boot }: Session, id: string, operation: 'start' | 'stop' | 'restart'): void {
  if (boot.services.find(id) === undefined) throw new GrpcError(CODE.unknown, `service "${id}" not defined`);
  if (id === 'kubelet' && operation !== 'stop') return;
  throw new GrpcError(CODE.unknown, `service "${id}" doesn't support ${operation} operation via API`);
}

function serviceInfo(record: ServiceRecord): ServiceInfo {
  return {
    id: record.id,
    state: record.state,
    events: { events: record.events.map(({ state, message, at }) => ({ msg: message, state, ts: new Date(at) })) },
    health: {
      unknown: record.healthy === undefined,
      healthy: record.healthy ?? false,
      lastMessage: record.healthMessage,
      lastChange: new Date(record.healthChangedAt),
    },
  };
}

function containers({ lab, machine }: Session['boot']) {
  const all = [...containersOf(machine), ...containerStatusesOf(workloadContainers(lab.world, machine))];
  return all.map(({ id, podId, name, image, pid, status, podUid: uid = '' }) => {
    return { namespace: 'k8s.io', id, podId, name, image, pid, status, networkNamespace: '', internalId: '', uid };
  });
}
