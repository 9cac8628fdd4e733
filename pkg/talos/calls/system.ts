import { Empty } from '../../../proto/generated/google/protobuf/empty.ts';
import { MachineServiceService, RebootRequest, RebootRequest_Mode } from '../../../proto/generated/talos/machine.ts';
import { TimeServiceService } from '../../../proto/generated/talos/time.ts';
import { isTalosError } from '../errors.ts';
import type { CallOptions, MachineTime, TalosMachine } from '../machine.ts';
import { BOOT_ID } from '../resources/machine.ts';
import { TransportFailure } from '../transport/failure.ts';
import { type CallContext, only } from './context.ts';
import type { FileCalls } from './files.ts';
import type { ResourceCalls } from './resources.ts';

const BOOT_ID_FILE = '/proc/sys/kernel/random/boot_id';
const UPTIME_FILE = '/proc/uptime';

/** Creates the Talos API calls that read a node's version, time and boot ID, and that reboot it. */
export function createSystemCalls(
  { invoker, deadlines, now }: CallContext,
  { resources, files }: { readonly resources: ResourceCalls; readonly files: FileCalls },
): Pick<TalosMachine, 'version' | 'time' | 'checkTimeServer' | 'reboot' | 'bootId' | 'commandLines'> {
  /**
   * Computes the node's time from the kernel's boot time (whole seconds) and uptime. Talos's own time call queries an
   * NTP server first, which may be unreachable.
   */
  async function kernelTime(options: CallOptions | undefined): Promise<MachineTime> {
    const kind = { call: 'SystemStat', deadlineMs: deadlines.readMs };
    const reply = await invoker.unary(MachineServiceService.systemStat, Empty.create(), kind, options);
    const { bootTime } = only(invoker, kind, reply.messages);
    const sentAt = now();
    const uptime = await files.readFile(UPTIME_FILE, options);
    const receivedAt = now();
    const seconds = Number.parseFloat(uptime.toString('latin1'));
    if (!Number.isFinite(seconds)) {
      throw invoker.failure(kind, new TransportFailure('malformed', 'not-done', `${UPTIME_FILE} is not a number`));
    }
    return { remote: Number(bootTime) * 1000 + seconds * 1000, sentAt, receivedAt };
  }

  return {
    async version(options) {
      const kind = { call: 'Version', deadlineMs: deadlines.readMs };
      const reply = await invoker.unary(MachineServiceService.version, Empty.create(), kind, options);
      const { version, platform, features } = only(invoker, kind, reply.messages);
      return {
        tag: version?.tag ?? '',
        arch: version?.arch ?? '',
        platform: platform?.name ?? '',
        mode: platform?.mode ?? '',
        rbac: features?.rbac ?? false,
      };
    },

    time: kernelTime,

    async checkTimeServer(server, options) {
      const kind = { call: 'TimeCheck', deadlineMs: deadlines.readMs };
      only(invoker, kind, (await invoker.unary(TimeServiceService.timeCheck, { server }, kind, options)).messages);
    },

    async commandLines(options) {
      const kind = { call: 'Processes', deadlineMs: deadlines.readMs };
      const reply = await invoker.unary(MachineServiceService.processes, Empty.create(), kind, options);
      return only(invoker, kind, reply.messages).processes.map(({ args }) => args);
    },

    async reboot(mode, options) {
      const kind = { call: `Reboot ${mode}`, deadlineMs: deadlines.changeMs, change: true };
      const request = RebootRequest.fromPartial({ mode: RebootRequest_Mode[mode] });
      const reply = await invoker.unary(MachineServiceService.reboot, request, kind, options);
      return { actorId: only(invoker, kind, reply.messages).actorId };
    },

    async bootId(options) {
      const found = await resources.get(BOOT_ID, options).catch((error: unknown) => {
        // The BootID resource does not exist before Talos 1.14.
        if (isTalosError(error, 'unsupported')) return undefined;
        throw error;
      });
      if (found !== undefined && found.spec.bootId !== '') return found.spec.bootId;
      const file = await files.readFile(BOOT_ID_FILE, options);
      return file.toString('latin1').trim();
    },
  };
}
