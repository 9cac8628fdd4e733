import { timestampMs } from '@bufbuild/protobuf/wkt';
import type { ReactNode } from 'react';
import { JOIN_TARGETS } from '../../../api/v1alpha1/targets.ts';
import type { Plan, PlanStage, PointOfNoReturn, Workload } from '../../../proto/generated/ichor/v1/plan_pb.ts';
import { Command, Instructions } from '../components/command.tsx';
import { Badge, Lines, Notice } from '../components/feedback.tsx';
import { Figures } from '../components/layout.tsx';
import { count, localized, span, words } from '../format.ts';
import { hasHandoff } from '../targets.ts';

/** Shows a rotation plan: its changes, what to check, who loses access, the downtime and the point of no return. */
export function PlanView({ plan, targets }: { plan: Plan; targets: readonly string[] }): ReactNode {
  const { minReboots, maxReboots, downtimeSeconds, workloads, pointOfNoReturn, lastBackupAt } = plan;
  const texts = (...ranks: string[]): string[] =>
    plan.notes.filter(({ rank }) => ranks.includes(rank)).map(({ text }) => text);
  const warnings = texts('risk', 'check');
  const warningList = warnings.length > 0 && (
    <Notice tone="warning" title={count(warnings.length, 'warning')}>
      <Lines lines={warnings} />
    </Notice>
  );
  if (plan.blocker !== '')
    return (
      <>
        <Notice tone="danger" title="The rotation cannot start">
          <p>{localized(plan.blocker)}</p>
          <Instructions text={plan.advice} />
          <p>Once that is fixed, choose Check again. To change the rotation, choose Back.</p>
        </Notice>
        {warningList}
      </>
    );
  return (
    <>
      <Figures
        figures={{
          'Expected duration': span(plan.durationSeconds * 1_000),
          Reboots: minReboots === maxReboots || minReboots === 0 ? `${minReboots}` : `${minReboots}–${maxReboots}`,
          'API downtime': downtimeSeconds === 0 ? 'None' : span(downtimeSeconds * 1_000),
          'Last etcd backup': lastBackupAt ? `${span(Date.now() - timestampMs(lastBackupAt))} ago` : 'None',
        }}
      />
      {plan.approvedNodes.length > 0 && (
        <div className="plan-nodes">
          <Notice
            tone="warning"
            icon="server"
            title="Only these nodes get the new secrets. Check that each one is yours."
          >
            <Lines lines={plan.approvedNodes.map(({ name, address }) => `${name} (${address})`)} />
          </Notice>
        </div>
      )}
      {plan.source && (
        <Notice tone="info" icon="lock" title={`The new secrets come from ${plan.source.name}`}>
          <Lines lines={[`Fingerprint ${plan.source.fingerprint.slice(0, 16)}`, ...plan.source.details]} />
        </Notice>
      )}
      {warningList}
      {plan.backupCommand !== '' && (
        <div>
          <p>To back up etcd first, run:</p>
          <Command line={`ichor ${plan.backupCommand}`} />
        </div>
      )}
      {texts('lockout').length > 0 && (
        <Notice tone="info" icon="lock" title="Who is cut off">
          <Lines lines={texts('lockout')} />
        </Notice>
      )}
      <Notice tone="neutral" title="Interruptions">
        <Lines lines={[...interruptions(plan), ...texts('interruption')]} />
      </Notice>
      <ol className="card plan-stages">
        {plan.stages.map((stage) => (
          <StageRow key={stage.name} stage={stage} isFinal={stage.name === pointOfNoReturn?.stage} />
        ))}
      </ol>
      {pointOfNoReturn && <p>{abortText(pointOfNoReturn, targets)}</p>}
      {texts('background').length + workloads.length > 0 && (
        <details>
          <summary>More details</summary>
          <Lines lines={[...texts('background'), ...workloads.map(workloadText)]} />
        </details>
      )}
    </>
  );
}

function interruptions({ minReboots, maxReboots, rebootsWorkers, outages }: Plan): string[] {
  const nodes = rebootsWorkers ? 'Every node reboots' : 'Only control planes reboot';
  const none = maxReboots === 0 ? 'No node reboots.' : 'No reboot is planned.';
  return [
    minReboots > 0 ? `${nodes}, one at a time.` : none,
    ...outages.map(
      ({ service, times, secondsEach }) =>
        `Unavailable: ${service}: ${count(times, 'time')}, about ${span(secondsEach * 1_000)} each.`,
    ),
  ];
}

function abortText({ stage, why }: PointOfNoReturn, targets: readonly string[]): string {
  if (stage === 'Accepting') return `You cannot abort the rotation once it starts: ${why}.`;
  const except = JOIN_TARGETS.some((target) => targets.includes(target)) ? ' An abort keeps the new join secrets.' : '';
  return `You can abort the rotation until ${words(stage)} starts. After that, ${why}.${except}`;
}

function workloadText({ owner, pods, verdict, reason, step }: Workload): string {
  return `${owner.replace('/Other/', '/')} (${count(pods, 'pod')}): ${verdict} (${reason})${step && `: ${step}`}`;
}

function StageRow({ stage, isFinal }: { stage: PlanStage; isFinal: boolean }): ReactNode {
  return (
    <li>
      <div>
        <div className="row">
          <strong>{words(stage.name)}</strong>
          {isFinal && (
            <Badge tone="danger" icon="lock">
              Point of no return
            </Badge>
          )}
        </div>
        <p className="muted sentence">{stage.summary}</p>
        {stage.rebootsText !== '' && <p className="muted sentence">{stage.rebootsText}</p>}
      </div>
      <span className="muted">
        {stage.durationSeconds === undefined
          ? hasHandoff([stage])
            ? 'Waits for you'
            : 'Varies'
          : span(stage.durationSeconds * 1_000)}
      </span>
    </li>
  );
}
