import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { HOUR, PolicyWorld } from '../../../test/builders/policy.ts';
import { statusText } from './status-text.ts';

describe('ichor policy status', () => {
  it('says which namespace it searched if it finds no policy', () => {
    assert.match(statusText('default', []), /^No RotationPolicy in namespace default\./);
  });

  it('calls a policy overdue, and not Scheduled, if its cluster was not Ready in time', () => {
    const world = new PolicyWorld();
    world.step();
    world.cluster().unavailable = 'cp2 is off';
    world.step(169 * HOUR);

    assert.match(
      statusText('fleet', [world.policy], world.now),
      /^keys: RotationOverdue: a: .*\(cp2 is off\)\n.*\na +0 +Overdue/,
    );
  });

  it('says which namespace the controller must watch if a policy has no status yet', () => {
    assert.match(statusText('default', [{ metadata: { name: 'weekly' } }]), /^weekly: .* watches namespace default\.$/);
  });
});
