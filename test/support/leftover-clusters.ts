/** A suite that was stopped in the middle leaves its Talos cluster, which ends with the run. */
export async function teardown(): Promise<void> {
  const { recordedClusters } = await import('../talos/record.ts');
  if (recordedClusters().length === 0) return;
  const { cgroupVersion } = await import('../talos/host/cgroups.ts');
  const { removeLeftovers } = await import('../talos/teardown.ts');
  await removeLeftovers(cgroupVersion());
}
