import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { statusText } from './status-text.ts';

describe('ichor policy status', () => {
  it('says which namespace it searched if it finds no policy', () => {
    assert.match(statusText('default', []), /^No RotationPolicy in namespace default\./);
  });

  it('says which namespace the controller must watch if a policy has no status yet', () => {
    assert.match(statusText('default', [{ metadata: { name: 'weekly' } }]), /^weekly: .* watches namespace default\.$/);
  });
});
