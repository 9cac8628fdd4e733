import { shellQuote } from '../../../pkg/files/index.ts';
import type { OpenedTarget } from '../open-target.ts';

/** What to tell a user who has switched to the new credentials. After a merge, their own kubeconfig works. */
export async function switchedLines(target: OpenedTarget, merges = false): Promise<string[]> {
  const kubeconfig = target.files.path('kubeconfig');
  const switched = `Hand-off complete. The new credentials are ${target.files.path('talosconfig')} and ${kubeconfig}`;
  if (merges || target.kind === 'directory' || !(await target.isSelfHosted())) return [switched];
  return [
    switched,
    `The controller runs in this cluster, so use the new kubeconfig from now on: export KUBECONFIG=${shellQuote(kubeconfig)}`,
  ];
}
