import type { ReactNode } from 'react';
import type { Plan, PlanStage } from '../../../proto/generated/ichor/v1/plan_pb.ts';
import { Badge, Lines, Notice } from '../components/feedback.tsx';
import { Figures } from '../components/layout.tsx';
import { count, span, words } from '../format.ts';
import { hasHandoff } from '../targets.ts';

export function PlanView({ plan }: { plan: Plan }): ReactNode {
  const { minReboots, maxReboots, downtimeSeconds, outages, workloads, warnings, pointOfNoReturn } = plan;

  return (
    <>
      {plan.blocker !== '' && (
        <Notice tone="danger" title="The rotation cannot start">
          <p>{plan.blocker}</p>
          <p>{plan.advice}</p>
        </Notice>
      )}
      <Figures
        figures={{
          'Expected duration': span(plan.durationSeconds * 1_000),
          Reboots: minReboots === maxReboots ? `${maxReboots}` : `${minReboots}–${maxReboots}`,
          'API downtime': downtimeSeconds === 0 ? 'None' : span(downtimeSeconds * 1_000),
          'Workloads to restart': `${workloads.length}`,
        }}
      />
      {warnings.length > 0 && (
        <Notice tone="warning" title={count(warnings.length, 'warning')}>
          <Lines lines={warnings} />
        </Notice>
      )}
      {plan.source && (
        <Notice tone="info" icon="lock" title={`The new secrets come from ${plan.source.name}`}>
          <Lines lines={[`Fingerprint ${plan.source.fingerprint.slice(0, 16)}`, ...plan.source.details]} />
        </Notice>
      )}
      {plan.approvedNodes.length > 0 && (
        <Notice
          tone="warning"
          icon="server"
          title="Only these nodes get the new secrets. Check that each one is yours."
        >
          <Lines lines={plan.approvedNodes.map(({ name, address }) => `${name} (${address})`)} />
        </Notice>
      )}
      <ol className="card plan-stages">
        {plan.stages.map((stage) => (
          <StageRow key={stage.name} stage={stage} isFinal={stage.name === pointOfNoReturn?.stage} />
        ))}
      </ol>
      {pointOfNoReturn && (
        <p>
          You can abort the rotation until {pointOfNoReturn.stage} starts. After that, {pointOfNoReturn.why}.
        </p>
      )}
      {hasHandoff(plan.stages) && (
        <Notice tone="info" icon="lock" title="Your credentials will be replaced">
          <p>The rotation waits until you download the new talosconfig and kubeconfig.</p>
        </Notice>
      )}
      {outages.length > 0 && (
        <Notice tone="warning" icon="clock" title="Temporarily unavailable">
          <Lines
            lines={outages.map(
              ({ service, times, secondsEach }) =>
                `${service}: ${count(times, 'time')}, about ${span(secondsEach * 1_000)} each`,
            )}
          />
        </Notice>
      )}
      {workloads.length > 0 && (
        <details>
          <summary>{count(workloads.length, 'workload')} to restart</summary>
          <Lines
            lines={workloads.map(
              ({ owner, pods, restartable }) =>
                `${owner} (${count(pods, 'pod')})${restartable ? '' : ': Ichor cannot restart it'}`,
            )}
          />
        </details>
      )}
    </>
  );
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
        {stage.reboots.length > 0 && <p className="muted">Reboot order: {stage.reboots.join(', ')}</p>}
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
