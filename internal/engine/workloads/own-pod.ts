/** The pod in which the CLI runs. Restarting it would end the rotation, and may erase the cluster directory. */
export type OwnPod = { readonly uid: string } | { readonly name: string };

/** Whether the CLI runs in this pod. */
export function isOwnPod(own: OwnPod | undefined, pod: { readonly name: string; readonly uid: string }): boolean {
  return own !== undefined && ('uid' in own ? own.uid === pod.uid : own.name === pod.name);
}
