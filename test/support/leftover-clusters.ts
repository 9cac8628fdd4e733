/** At the end of a test run, stops any Talos cluster that an interrupted suite left running. */
export async function teardown(): Promise<void> {
  const { recordedClusters } = await import('../talos/record.ts');
  if (recordedClusters().length === 0) return;
  const { cgroupVersion } = await import('../talos/host/cgroups.ts');
  const { removeLeftovers } = await import('../talos/teardown.ts');
  await removeLeftovers(cgroupVersion());
}
