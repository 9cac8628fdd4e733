import { startedEtcdCas, writtenEtcdCas } from '../../../../internal/simulator/etcd-restart.ts';
import { isApiServerReady, type SimMachine } from '../../../../internal/simulator/index.ts';
import type { Request } from '../../ports/call-log.ts';
import { type Check, lasting, type Scene } from './scene.ts';
import { heldBy } from './secrets.ts';

const SERVICES = ['etcd', 'kube-apiserver'] as const;
type Service = (typeof SERVICES)[number];

/**
 * Ichor may stop etcd or the API server on a control plane only if the other control planes could do without it. That
 * must have been true at some instant in the last few seconds, and after Ichor last disrupted another node.
 */
export function disruptionSafe(): Check {
  let filter = lasting<string>();
  let disrupted: SimMachine | undefined;
  const objection = (scene: Scene, machine: SimMachine, service: Service): string | undefined =>
    filter(scene.world, whyNeeded(scene, machine, service), `${machine.name} ${service}`);
  return {
    property: 'O4 every disruptive call was safe',
    check(scene) {
      for (const machine of scene.world.planes()) for (const service of SERVICES) objection(scene, machine, service);
      return undefined;
    },
    sends(scene, request) {
      const { machine, services } = takenBy(scene, request);
      if (machine?.plane === undefined || services.length === 0) return undefined;
      const why = services.map((service) => objection(scene, machine, service)).find(Boolean);
      if (machine !== disrupted) {
        filter = lasting();
        for (const service of SERVICES) filter(scene.world, undefined, `${machine.name} ${service}`);
      }
      disrupted = machine;
      return why && `${request.call} for ${machine.name} was sent while ${why}`;
    },
  };
}

function takenBy(
  { world }: Scene,
  { call, machine, config, isStaged, member }: Request,
): { readonly machine: SimMachine | undefined; readonly services: readonly Service[] } {
  if (member !== undefined)
    return { machine: world.planes().find(({ plane }) => plane?.memberId === member), services: ['etcd'] };
  if (call === 'Restart kube-apiserver') return { machine, services: ['kube-apiserver'] };
  const casOf = (text: string): string => heldBy(text).etcd.accepts.toSorted().join();
  const changesCas = config !== undefined && !isStaged && casOf(config) !== casOf(machine.config);
  const restartsEtcd = changesCas && writtenEtcdCas(machine) !== undefined;
  return { machine, services: call === 'Reboot' || restartsEtcd ? SERVICES : [] };
}

/** Why the cluster cannot do without this service of a control plane. A single control plane has no alternative. */
function whyNeeded(scene: Scene, machine: SimMachine, service: Service): string | undefined {
  const { world, latest } = scene;
  const members = world.etcd.members.filter(({ learner }) => !learner).length;
  const serves = (each: SimMachine): boolean =>
    service === 'etcd' ? world.etcd.isHealthy(each) : isApiServerReady(world, each);
  if (members < 2 || !serves(machine)) return undefined;
  const others = world.planes().filter((each) => each !== machine && serves(each) && !isGoing(scene, each)).length;
  if (service !== 'etcd') return others > 0 ? undefined : 'no other API server was ready';
  // A user who retires one of three control planes without a replacement accepts losing quorum during a restart.
  const isWaived = members === 2 && latest.spec.retiredNodes?.some(({ replace }) => replace !== true);
  const needed = isWaived ? 1 : Math.floor(members / 2) + 1;
  return others >= needed ? undefined : `${others} of the other ${members - 1} etcd members served`;
}

/** A node that still serves, but is about to reboot for Ichor or to restart etcd. */
function isGoing({ log }: Scene, machine: SimMachine): boolean {
  if (startedEtcdCas(machine) !== writtenEtcdCas(machine)) return true;
  return machine.isRebooting && log.reboots.some(({ bootId }) => bootId === machine.bootId);
}
