import { readRebootWorkloads } from '../../internal/engine/observe/reboot.ts';
import { decide } from '../../internal/rotation/decide.ts';
import type { KubeClient } from '../../pkg/kube/index.ts';
import { ago, anObservation, wasTold } from '../builders/rotation.ts';

const PLANES = ['cp1', 'cp2', 'cp3'];

/** What Ichor decides when `node` reboots next. Talos is healthy, and the workloads are read through `client`. */
export async function decideReboot(
  client: KubeClient,
  node: string,
  { status = {}, spec = {}, metadata = {}, cordon = {}, sleptMs = 0 } = {},
) {
  const isCordoned = status.etcdDraining === node;
  const cache = { comebacks: new Map(), volumes: new Map(), evictable: new Set<string>() };
  const workloads = await readRebootWorkloads(client, node, status, {
    now: Date.parse(ago(0)),
    cache,
    room: {},
    asksEveryPod: true,
  });
  const { operation, ...rest } = anObservation({
    stage: 'Accepting',
    targets: ['etcd'],
    leader: PLANES.find((name) => name !== node),
    except: { [node]: { node: { cordoned: isCordoned, cordonedByUs: isCordoned, ...cordon } } },
    kubernetes: isCordoned ? { draining: { known: true, value: workloads.pods.map(({ pod }) => ({ pod })) } } : {},
    status: {
      applied: PLANES.map((name) => wasTold(name, 'Accepting', { bootID: name === node ? 'boot-1' : 'boot-0' })),
      nextReboot: { machine: node, bootID: 'boot-1', since: ago(60) },
      waits: [],
      ...status,
    },
  });
  const reboot = { workloads: { known: true, value: workloads } };
  return decide({
    ...rest,
    aheadMs: sleptMs,
    reboot,
    operation: { ...operation, metadata: { ...operation.metadata, ...metadata }, spec: { ...operation.spec, ...spec } },
  });
}
