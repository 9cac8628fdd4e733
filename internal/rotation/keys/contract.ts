/** The `talosctl gen config` flag that a secretbox key needs. For older versions, talosctl writes no key at all. */
export const SECRETBOX_CONTRACT = '--talos-version v1.3 or later';

/**
 * The `talosctl gen config` flag that the encryption patch needs. For older versions, talosctl writes the key into a
 * v1alpha1 field, which Talos refuses together with the patch.
 */
export const PATCH_CONTRACT = '--talos-version v1.14 or later';

/** Whether a key is the one that talosctl generated for Talos 1.2 and older. Such a cluster may still pin that version. */
export function isPreSecretboxKey(key: { readonly provider: string; readonly name: string } | undefined): boolean {
  return key?.provider === 'aescbc' && key.name === 'key1';
}
