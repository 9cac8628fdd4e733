// Reads the commands that Ichor prints for the owner.
import { SKIP_RESTART_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import { NAMESPACE, type Pod, SAFE_TO_EVICT, type Site } from './world/model.ts';

const GIVE_UP = new RegExp(`kubectl annotate pod -n ${NAMESPACE} ([\\w -]+) ${SAFE_TO_EVICT}=true --overwrite`, 'g');
const SKIP = new RegExp(`${SKIP_RESTART_ANNOTATION}=([\\w-]+)`);

/** The pods whose data the commands in this text give up. */
export function podsToGiveUp({ apps }: Site, text: string): Pod[] {
  const named = [...text.matchAll(GIVE_UP)].flatMap(([, list]) => list.split(' '));
  return apps.flatMap(({ pods }) => pods).filter(({ name }) => named.includes(name));
}

/** The value that this text gives the skip annotation. */
export const skipValueIn = (text: string): string | undefined => SKIP.exec(text)?.[1];

/** The calls of `talosctl restart` in this text, in order. */
export function stopsIn(text: string): { readonly address: string; readonly id: string }[] {
  return [...text.matchAll(/talosctl -n (\S+) restart -k ([\w/:-]+)/g)].map(([, address, id]) => ({ address, id }));
}
