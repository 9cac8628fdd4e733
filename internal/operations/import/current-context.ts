import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { issueLeaf, talosAdminProfile } from '../../../pkg/pki/index.ts';
import type { TalosContext } from '../../../pkg/talos/index.ts';
import { isOlderThanAny } from '../../rotation/history/order.ts';
import { readHistory } from '../../store/cluster-history.ts';
import { documentsIn } from '../../store/documents.ts';
import { readExport } from '../../store/read-export.ts';

/**
 * A context with credentials from an export's Talos CA, if the export's history shows that this CA has replaced every
 * CA that `context` trusts. After a disaster, the owner may have only such an old talosconfig.
 */
export async function renewedContext<Context extends TalosContext>(
  context: Context,
  document: BundleDocument,
  now: number,
): Promise<Context | undefined> {
  const { talos } = document.bundle;
  const { changes } = await readHistory(documentsIn(new Map((await readExport(document)).documents)));
  const isReplaced = ({ fingerprint }: { readonly fingerprint: string }): boolean =>
    isOlderThanAny(changes, 'talos', fingerprint, [talos.certificate.fingerprint]);
  if (context.trust.length === 0 || !context.trust.every(isReplaced)) return undefined;
  return { ...context, trust: [talos.certificate], credentials: await issueLeaf(talos, talosAdminProfile({ now })) };
}
