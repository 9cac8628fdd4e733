import { Empty } from '../../../proto/generated/google/protobuf/empty.ts';
import {
  EtcdForfeitLeadershipRequest,
  EtcdMemberAlarm_AlarmType,
  EtcdMemberListRequest,
  EtcdSnapshotRequest,
  MachineServiceService,
} from '../../../proto/generated/talos/machine.ts';
import type { EtcdAlarm, EtcdMemberId, TalosEtcd } from '../machine.ts';
import { TransportFailure } from '../transport/failure.ts';
import { type CallContext, only, refuseError } from './context.ts';

/** A snapshot may take as long as the link needs, but every call has a deadline. */
const LONGEST_SNAPSHOT_MS = 86_400_000;

/** Talos sends a snapshot in messages of 1 KiB. They are joined, because every reader has a cost for each chunk. */
const CHUNK_BYTES = 64 * 1024;

/** The text form in which Talos and etcdctl print a member ID. */
function memberId(id: bigint): EtcdMemberId {
  return id.toString(16).padStart(16, '0') as EtcdMemberId;
}

function alarmName(type: EtcdMemberAlarm_AlarmType): EtcdAlarm['alarm'] | undefined {
  if (type === EtcdMemberAlarm_AlarmType.NONE) return undefined;
  if (type === EtcdMemberAlarm_AlarmType.NOSPACE) return 'NOSPACE';
  return type === EtcdMemberAlarm_AlarmType.CORRUPT ? 'CORRUPT' : 'UNRECOGNIZED';
}

/** The Talos API calls for the node's etcd member. */
export function createEtcdCalls({ invoker, deadlines }: CallContext): TalosEtcd {
  return {
    async members(options) {
      const kind = { call: 'EtcdMemberList', deadlineMs: deadlines.readMs };
      // Query this node's own etcd member, not another one.
      const request = EtcdMemberListRequest.fromPartial({ queryLocal: true });
      const reply = await invoker.unary(MachineServiceService.etcdMemberList, request, kind, options);
      return only(invoker, kind, reply.messages).members.map((member) => ({
        id: memberId(member.id),
        name: member.hostname,
        peerUrls: member.peerUrls,
        clientUrls: member.clientUrls,
        learner: member.isLearner,
      }));
    },

    async status(options) {
      const kind = { call: 'EtcdStatus', deadlineMs: deadlines.readMs };
      const reply = await invoker.unary(MachineServiceService.etcdStatus, Empty.create(), kind, options);
      const status = only(invoker, kind, reply.messages).memberStatus;
      if (status === undefined) {
        throw invoker.failure(kind, new TransportFailure('malformed', 'not-done', 'the reply has no status'));
      }
      return {
        memberId: memberId(status.memberId),
        leader: status.leader === 0n ? undefined : memberId(status.leader),
        learner: status.isLearner,
        raftTerm: status.raftTerm,
        raftIndex: status.raftIndex,
        raftAppliedIndex: status.raftAppliedIndex,
        databaseBytes: status.dbSize,
        databaseBytesInUse: status.dbSizeInUse,
        errors: status.errors,
        storageVersion: status.storageVersion,
      };
    },

    async alarms(options) {
      const kind = { call: 'EtcdAlarmList', deadlineMs: deadlines.readMs };
      const reply = await invoker.unary(MachineServiceService.etcdAlarmList, Empty.create(), kind, options);
      return only(invoker, kind, reply.messages).memberAlarms.flatMap((entry) => {
        const alarm = alarmName(entry.alarm);
        return alarm === undefined ? [] : [{ memberId: memberId(entry.memberId), alarm }];
      });
    },

    async forfeitLeadership(options) {
      const kind = { call: 'EtcdForfeitLeadership', deadlineMs: deadlines.changeMs, change: true };
      const request = EtcdForfeitLeadershipRequest.create();
      const reply = await invoker.unary(MachineServiceService.etcdForfeitLeadership, request, kind, options);
      const { member } = only(invoker, kind, reply.messages);
      return member === '' ? undefined : member;
    },

    async removeMember(id, options) {
      const kind = { call: 'EtcdRemoveMemberByID', deadlineMs: deadlines.changeMs, change: true };
      const request = { memberId: BigInt(`0x${id}`) };
      const reply = await invoker.unary(MachineServiceService.etcdRemoveMemberById, request, kind, options);
      only(invoker, kind, reply.messages);
    },

    async defragment(options) {
      const kind = { call: 'EtcdDefragment', deadlineMs: deadlines.streamMs, change: true };
      const reply = await invoker.unary(MachineServiceService.etcdDefragment, Empty.create(), kind, options);
      only(invoker, kind, reply.messages);
    },

    async *snapshot(options) {
      const kind = { call: 'EtcdSnapshot', deadlineMs: LONGEST_SNAPSHOT_MS };
      const request = EtcdSnapshotRequest.create();
      const stalled = new AbortController();
      const silentMs = options?.deadlineMs ?? deadlines.streamMs;
      const timer = setTimeout(() => stalled.abort(), silentMs);
      const signal = AbortSignal.any([stalled.signal, ...(options?.signal ? [options.signal] : [])]);
      const parts: Uint8Array[] = [];
      let size = 0;
      try {
        for await (const chunk of invoker.stream(MachineServiceService.etcdSnapshot, request, kind, {
          ...options,
          signal,
        })) {
          timer.refresh();
          refuseError(invoker, kind, chunk);
          parts.push(chunk.bytes);
          size += chunk.bytes.length;
          if (size < CHUNK_BYTES) continue;
          size = 0;
          yield Buffer.concat(parts.splice(0));
        }
        if (size > 0) yield Buffer.concat(parts);
      } catch (error) {
        if (!stalled.signal.aborted) throw error;
        throw invoker.failure(kind, new TransportFailure('timeout', 'unknown', `no answer within ${silentMs} ms`));
      } finally {
        clearTimeout(timer);
      }
    },
  };
}
