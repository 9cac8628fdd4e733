import { keyTargetsOf, type OperationSpec, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { ClusterContext } from '../../operations/cluster-view.ts';
import { dryRunKeyRotation, keyRotationSpec, planKeyRotation } from '../../operations/keys/plan.ts';
import { lastRotatedAt, resumedKeySpec } from '../../operations/keys/resume.ts';
import { kubeDryRunText } from '../../operations/plan/dry-run-kubernetes.ts';
import { startOperation } from '../../operations/start.ts';
import { dryRunKeyRestarts } from '../../operations/workloads/keys.ts';
import { DEFAULT_SETTINGS, type Settings } from '../../rotation/context.ts';
import { NOT_ROTATED } from '../../rotation/keys/plan.ts';
import { type Invocation, text } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { duration } from '../progress/render.ts';
import { rotate } from '../rotate/flow.ts';
import { readRequest } from '../rotate/request.ts';
import type { ShownPlan } from '../rotate/rotation.ts';
import { checkNewRotation, readKeySpec, secondsOf } from './request.ts';
import { keyDryRunText, keyPlanText, keySummaryText } from './text.ts';

/** `ichor cluster rotate-key` */
export function rotateKey(invocation: Invocation): Promise<ExitName> {
  const { options, environment } = invocation;
  const keys = readKeySpec(options);
  const targets = [...keyTargetsOf(keys)];
  const { yes, follow, dryRun, given, settleMs } = readRequest(options, environment.workingDirectory);
  const settings = { ...DEFAULT_SETTINGS, ...(settleMs !== undefined && { tokenWaitLimitMs: settleMs }) };
  const age = text(options, 'ifOlderThan');
  const leastAgeMs = age === undefined ? undefined : secondsOf('--if-older-than', age) * 1_000;
  return rotate(invocation, {
    command: 'rotate-key',
    purpose: 'rotating keys',
    request: { yes, follow, dryRun, given },
    settings,
    async notDue({ store, clock }) {
      if (leastAgeMs === undefined) return undefined;
      const last = lastRotatedAt(await store.listOperations(), targets);
      if (last === 0 || clock.now() - last >= leastAgeMs) return undefined;
      return {
        value: { end: 'not-due', lastRotatedAt: new Date(last).toISOString() },
        text: `Nothing to do: the last rotation was ${duration(Math.max(0, clock.now() - last))} ago, less than ${age}.`,
      };
    },
    plan(context) {
      checkNewRotation(keys);
      return shownPlan(context, keyRotationSpec({ ...given, keyRotation: { ...keys, targets } }), settings);
    },
    checkResumable(operation) {
      resumedKeySpec(operation, keys);
      return targetsOfOperation(operation);
    },
    resumed: (operation) => ({ ...given, keyRotation: resumedKeySpec(operation, keys) }),
    summary({ operation }) {
      const status = operation?.status.keyRotation;
      return { value: { notRotated: NOT_ROTATED }, text: status === undefined ? '' : keySummaryText(status) };
    },
  });
}

async function shownPlan(context: ClusterContext, spec: OperationSpec, settings: Settings): Promise<ShownPlan> {
  const plan = await planKeyRotation(context, spec, settings);
  return {
    value: plan.value,
    targets: plan.value.targets,
    text: keyPlanText(plan),
    blocked: plan.blocked,
    start: (name, annotations) => startOperation(context.store, plan, name, annotations),
    async dryRun() {
      const results = await dryRunKeyRotation(context, plan);
      const kubernetes = await dryRunKeyRestarts(context, plan);
      const lines = [...kubernetes.map(kubeDryRunText), keyDryRunText(plan, results)];
      return { value: { dryRun: results, kubernetes }, text: lines.join('\n') };
    },
  };
}
