import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { statusText } from './status-text.ts';

describe('ichor policy status', () => {
  it('names the namespace that has no policy', () => {
    assert.match(statusText('default', []), /^No RotationPolicy in namespace default\./);
  });

  it('names the namespace of a policy that no controller has seen', () => {
    assert.match(statusText('default', [{ metadata: { name: 'weekly' } }]), /^weekly: .* watches namespace default\.$/);
  });
});
