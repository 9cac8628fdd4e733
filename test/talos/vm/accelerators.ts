/**
 * QEMU's accelerators for a host with this `/proc/cpuinfo`, in the order that it tries them. A host can have `/dev/kvm`
 * without hardware virtualization. QEMU then accepts KVM, but the guest does not boot.
 */
export function acceleratorArgs(cpuinfo: string): string[] {
  const canVirtualize = /^flags\s*:.*\b(vmx|svm)\b/m.test(cpuinfo);
  return [...(canVirtualize ? ['-accel', 'kvm'] : []), '-accel', 'tcg,thread=multi'];
}
