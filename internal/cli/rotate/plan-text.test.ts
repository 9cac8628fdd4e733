import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { anObservation } from '../../../test/builders/rotation.ts';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { planFor as planOf } from '../../rotation/plan.ts';
import { planText } from './plan-text.ts';

/** The lines of a section, without their dashes. */
function section(text: string, title: string): string[] {
  const lines = text.split('\n');
  const from = lines.indexOf(title) + 1;
  assert.ok(from > 0, text);
  const to = lines.findIndex((line, at) => at >= from && !line.startsWith(' '));
  return lines.slice(from, to < 0 ? undefined : to);
}

function planFor(options: Parameters<typeof anObservation>[0], verbose = true, more = {}): string {
  const observation = anObservation({ stage: 'Pending', ...options });
  const value = { ...planOf(observation, DEFAULT_SETTINGS, {}), lastBackupAt: null };
  return planText(
    { value, observation, spec: observation.operation.spec, podsToRestart: [], workloads: [], ...more },
    { verbose },
  );
}

describe('the text of a rotation plan', () => {
  it('lists the secrets to rotate and the nodes', () => {
    const text = planFor({ targets: ['talos', 'etcd'] });

    assert.match(text, /^Plan: rotate talos, etcd\n.*\nControl planes: cp1, cp2, cp3\. Workers: w1\.\n/s);
  });

  it('shows the steps and the checks only with --verbose', () => {
    const text = planFor({ targets: ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'] }, false);

    assert.match(text, /Accepting.*in total.*Point of no return.*Interruptions:.*Who is cut off:.*Last etcd backup/s);
    assert.doesNotMatch(text, /Good to know:|Safety checks:|apply the config to|wait until/);
  });

  it('says that the control planes of an etcd rotation reboot, and the workers do not', () => {
    const text = planFor({ targets: ['etcd'] });

    assert.ok(text.includes('6 to 9 reboots, one at a time: control planes only. The estimates assume 6.\n'), text);
    assert.ok(
      text.includes(
        '    then reboot one at a time: cp1, cp2, cp3; the etcd leader last (skipped for a node that already serves the new certificate)\n',
      ),
      text,
    );
    assert.ok(!text.includes('your switch'), text);
  });

  it('announces a hand-off but no reboots for a rotation of the Talos and Kubernetes CAs', () => {
    const text = planFor({ targets: ['talos', 'kubernetes'] });

    assert.ok(text.includes('No node reboots.\n'), text);
    assert.ok(text.includes(' in total, plus the hand-off. No node reboots.\n'), text);
  });

  it('shows when the evacuation hook runs, and leaves its time out of the estimate', () => {
    const text = planFor({ targets: ['etcd'], controlPlanes: 1, evacuationHook: '/opt/storage' });

    const line =
      '    each reboot: /opt/storage evacuate NODE, cordon, drain, reboot, /opt/storage readmit NODE, uncordon\n';
    // The line appears in Accepting, Issuing and Dropping, below the reboot step.
    assert.equal(text.split(line).length, 4, text);
    assert.equal(text.split(`cp1\n${line}`).length, 3, text);
    assert.ok(text.includes(' in total, plus the evacuation hook.\n'), text);
  });

  it('warns that the evacuation hook will not run if no node reboots', () => {
    const text = planFor({ targets: ['talos'], evacuationHook: '/opt/storage' });

    assert.deepEqual(section(text, 'Warnings:').slice(-1), [
      '  - The evacuation hook /opt/storage will not run, because no node is rebooted.',
    ]);
    assert.ok(!text.includes('readmit'), text);
  });

  it('shows that workers drop the old Kubernetes CA before the control planes do', () => {
    const text = planFor({ targets: ['talos', 'kubernetes'], workers: 2 });

    assert.ok(
      text.includes(
        '\n    first, remove the old Kubernetes API CA from w1, w2\n    apply the config to cp1, cp2, cp3, w1, w2; last control plane: the kube-controller-manager leader\n',
      ),
      text,
    );
  });

  it('lists every safety check once, with when it runs', () => {
    const checks = section(planFor({ targets: ['etcd'] }), 'Safety checks:');

    assert.equal(new Set(checks).size, checks.length);
    assert.ok(
      checks.includes('  - the number of control planes is odd, if they are rebooted (before the start, each reboot)'),
      checks.join('\n'),
    );
    assert.ok(
      checks.includes('  - no other operation is in progress on this cluster (before the start)'),
      checks.join('\n'),
    );
  });

  it('lists the pods to restart by owner, and marks those that the user must restart', () => {
    const pods = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
    const podsToRestart = [
      { owner: 'default/Deployment/web', pods, restartable: true },
      { owner: 'default/Pod/alone', pods: ['alone'], restartable: false },
    ];

    const text = planFor({ targets: ['kubernetes'] }, true, { podsToRestart });

    assert.deepEqual(section(text, 'Pods that have loaded the current Kubernetes CA and may need a restart:'), [
      '  - default/Deployment/web: a, b, c, d, e and 2 more',
      '  - default/Pod/alone: alone (restart these yourself)',
    ]);
  });

  it('says which stage is the point of no return', () => {
    assert.match(
      planFor({ targets: ['talos'] }),
      /^Point of no return: Dropping \(nodes no longer trust the old CAs\)\. Until then, this rolls back: ichor operation abort$/m,
    );
  });
});
