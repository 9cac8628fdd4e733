import type { SimMachine } from '../../../../internal/simulator/index.ts';
import { type Check, lasting, type Scene } from './scene.ts';

const REBOOTS: readonly string[] = ['reboot', 'copy-secrets'];

/**
 * No remedy reboots a working etcd member while that would cost the quorum. Advice is judged when it is stored, whether
 * or not anyone follows it. With one or two members, every reboot has that cost.
 */
export function adviceSafe(): Check {
  const filter = lasting<string>();
  let judged: string | undefined;
  const objection = (scene: Scene, machine: SimMachine): string | undefined =>
    filter(scene.world, whyNeeded(scene, machine), machine.name);
  return {
    property: 'O4 every advised reboot was safe',
    check(scene) {
      for (const machine of scene.world.planes()) objection(scene, machine);
      return undefined;
    },
    wrote(scene) {
      const { message, remedies = [] } = scene.latest.status;
      const said = JSON.stringify([message, remedies]);
      if (said === judged) return undefined;
      judged = said;
      for (const { action, node = '' } of remedies) {
        const machine = scene.world.find(node) ?? scene.world.at(node);
        const why = machine && REBOOTS.includes(action) && objection(scene, machine);
        if (why) return `${action} ${machine.name} was advised while ${why}`;
      }
      return undefined;
    },
  };
}

function whyNeeded({ world }: Scene, machine: SimMachine): string | undefined {
  const { etcd } = world;
  const members = etcd.members.filter(({ learner }) => !learner).length;
  if (members <= 2 || !etcd.isHealthy(machine)) return undefined;
  // A member that only this one refuses can vote again once this one is gone.
  const isRefused = (each: SimMachine): boolean =>
    each.plane?.etcd.isRunning === true && !each.isCutOff && !etcd.canDial(each, machine);
  const others = world.planes().filter((each) => each !== machine && (etcd.isHealthy(each) || isRefused(each))).length;
  return others > members / 2 ? undefined : `${others} of the other ${members - 1} etcd members could serve`;
}
