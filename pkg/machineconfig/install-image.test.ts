import { expect, it } from 'vitest';
import { readInstallImage } from './install-image.ts';

it.each([
  ['example.com:5000/installer/abc:v1.12.0', 'example.com:5000/installer/abc:v1.14.1'],
  ['example.com/installer:v1.12.0@sha256:ab', 'example.com/installer:v1.14.1'],
  ['example.com/installer:v1.14.1@sha256:ab', 'example.com/installer:v1.14.1@sha256:ab'],
  ['example.com/installer:v1.12.0-my-board', undefined],
  ['example.com/installer:latest', undefined],
  ['', undefined],
])('gives the installer "%s" at the running version, from either config shape', (image, expected) => {
  const typed = `machine: {}\n---\nkind: UnattendedInstallConfig\ninstaller: {image: "${image}"}`;

  expect(readInstallImage(`machine: {install: {image: "${image}"}}`, 'v1.14.1')).toBe(expected);
  expect(readInstallImage(typed, 'v1.14.1')).toBe(expected);
});
