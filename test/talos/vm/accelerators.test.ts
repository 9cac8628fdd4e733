import { expect, it } from 'vitest';
import { acceleratorArgs } from './accelerators.ts';

it.each([
  ['fpu vmx aes', '-accel kvm -accel tcg,thread=multi'],
  ['fpu aes svm', '-accel kvm -accel tcg,thread=multi'],
  ['fpu aes hypervisor', '-accel tcg,thread=multi'],
  ['fpu svm_lock', '-accel tcg,thread=multi'],
])('runs QEMU on a processor with "%s" with %s', (flags, args) => {
  expect(acceleratorArgs(`model name\t: svm\nflags\t\t: ${flags}\nbugs\t\t:\n`).join(' ')).toBe(args);
});
