import { describe, expect, it } from 'vitest';
import { addressOfEndpoint } from './index.ts';

describe('the address of an endpoint', () => {
  it.each([
    ['10.0.0.1', '10.0.0.1'],
    ['10.0.0.1:50000', '10.0.0.1'],
    ['cp1.example.org:50000', 'cp1.example.org'],
    ['fd00::1', 'fd00::1'],
    ['[fd00::1]', 'fd00::1'],
    ['[fd00::1]:50000', 'fd00::1'],
    ['[fd00::1]:50443', '[fd00::1]:50443'],
    ['https://talos.example.org', 'talos.example.org:443'],
    ['10.0.0.1:6443', '10.0.0.1:6443'],
  ])('is normalized to omit the scheme and the default port 50000 (%s becomes %s)', (endpoint, address) => {
    expect(addressOfEndpoint(endpoint)).toBe(address);
  });
});
