import { QUORUM_LOST, type Remedy } from '../../../api/v1alpha1/index.ts';
import { type Context, isKnown } from '../context.ts';
import { askedPlanes, hasStoppedEtcd, isEtcdDown } from '../gates/etcd-down.ts';
import { someNames } from '../names.ts';
import { fix } from './remedy.ts';
import { wouldLoseTalosApi } from './talos-api.ts';
import { type Addressed, adviceAbout, hostOf } from './talosctl.ts';

/** The advice to reboot the nodes whose etcd does not run. That costs no vote, and Talos has no other way to start it. */
export function rebootStoppedText(nodes: readonly Pick<Addressed, 'name' | 'address'>[]): string {
  const names = someNames(nodes.map(({ name }) => name));
  return `If etcd stays stopped on ${names}, start it with talosctl reboot --nodes ${nodes.map(hostOf).join()}.`;
}

/** The remedy for an etcd that is down on every control plane that answers, if it is. */
export function forEtcdDown(context: Context): Remedy | undefined {
  const planes = askedPlanes(context.observation);
  if (!isEtcdDown(planes)) return undefined;
  const unread = planes.filter((each) => !isKnown(each)).map(({ name }) => name);
  const stopped = planes.filter((each) => hasStoppedEtcd(each) && !wouldLoseTalosApi(context, each));
  const description = [
    planes.length > 1 && `${QUORUM_LOST}.`,
    unread.length > 0 && `Power on ${someNames(unread)}, or open TCP port 50000 to this host or to a control plane.`,
    stopped.length > 0 && rebootStoppedText(stopped),
    adviceAbout('EtcdNotWhole', undefined, planes.filter(isKnown)),
  ]
    .filter(Boolean)
    .join(' ');
  if (unread[0] !== undefined) return { action: 'power-on', node: unread[0], description };
  return stopped[0] ? { action: 'reboot', node: stopped[0].name, description } : fix(description);
}
