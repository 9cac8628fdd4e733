import { accountUser, type PodGroup } from '../../../pkg/kube/index.ts';

/** Beyond this many pods of one service account, its requests count for every workload that uses the account. */
const MAX_PODS = 500;

/** Kubernetes cuts a generated name to this length before it adds the random part. */
const MAX_PREFIX_LENGTH = 58;

/** The pods that the audit logs show as clients of the Kubernetes API. */
export class Callers {
  /** Pod names by user. The empty name stands for any pod. */
  readonly #pods = new Map<string, Set<string>>();

  add({ user, pod = '' }: { readonly user: string; readonly pod?: string | undefined }): void {
    if (!user.startsWith('system:serviceaccount:')) return;
    const pods = this.#pods.get(user) ?? new Set();
    this.#pods.set(user, pods.add(pods.size < MAX_PODS ? pod : ''));
  }

  /** Whether a pod of this workload has called. An earlier pod, which a drain may have replaced, is known by its name. */
  includes({ namespace, owner, name, pods, traits }: PodGroup): boolean {
    const prefix = `${name.split('/').at(-1)}-`.slice(0, MAX_PREFIX_LENGTH);
    const suffix = owner === 'Deployment' ? /^\w+(-\w+)?$/ : /^\w+$/;
    const isOwn = (pod: string): boolean =>
      pod === '' || pods.includes(pod) || (pod.startsWith(prefix) && suffix.test(pod.slice(prefix.length)));
    const accounts = [...new Set(traits.map(({ account }) => account))];
    return accounts.some((account) => [...(this.#pods.get(accountUser(namespace, account)) ?? [])].some(isOwn));
  }
}
