import { create } from '@bufbuild/protobuf';
import type { ReactNode } from 'react';
import {
  NextStepSchema,
  type Operation,
  type Result,
  type WorkloadRow,
} from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { Badge, Lines, Notice, type Tone } from '../components/feedback.tsx';
import { Card } from '../components/layout.tsx';
import { count } from '../format.ts';
import { hasHandoff, targetList } from '../targets.ts';
import { Steps } from './steps.tsx';
import { needsOwner, outcomeCounts } from './workloads.tsx';

const VERDICTS: Readonly<Record<string, readonly [Tone, string]>> = {
  refused: ['success', 'Refused'],
  indirect: ['info', 'Reported gone by the nodes'],
  rewritten: ['warning', 'Unchanged: rotate it in the KMS'],
  accepted: ['danger', 'Still accepted'],
  'not verified': ['warning', 'Not tried everywhere'],
};

/** A badge that shows what happened to the old value of one secret in the operation. */
export function Verdict({ result, target }: { result: Result; target: string }): ReactNode {
  const { result: verdict = '', how } = result.secrets.find((each) => each.target === target) ?? {};
  const [tone, text] = VERDICTS[verdict] ?? ['neutral', verdict];
  return (
    <span title={how && `Checked: ${how}`}>
      <Badge tone={tone}>{text}</Badge>
    </span>
  );
}

/** The verdict on a completed operation: green if its secrets are replaced and no workload is failing. */
export function Outcome({ operation }: { operation: Operation }): ReactNode {
  const { result, workloads, workloadCount, message } = operation;
  const secrets = result
    ? secretsVerdict(result, operation.leakedOutside)
    : { tone: 'success' as const, title: 'Completed', lines: [message] };
  const failing = workloads.filter((each) => each.failing);
  const hasSteps = failing.length === 0 && !operation.awaitsOutcomes && workloads.some(needsOwner);
  return (
    <Notice tone={failing.length > 0 ? 'danger' : secrets.tone} title={secrets.title + failureClause(failing)}>
      {workloadCount > 0 && (
        <p className="row">
          Workloads: {outcomeCounts(operation)}.{hasSteps && <Badge tone="warning">See their steps below</Badge>}
        </p>
      )}
      {secrets.lines.length > 0 && <Lines lines={secrets.lines} />}
    </Notice>
  );
}

const FAILURES: Readonly<Record<string, string>> = { Down: 'is down', CutOff: 'is cut off from the Kubernetes API' };

function failureClause([first, ...others]: readonly WorkloadRow[]): string {
  if (first === undefined) return '';
  if (others.length > 0) return `, but ${others.length + 1} workloads are failing`;
  return `, but ${first.name} ${FAILURES[first.outcome] ?? 'is not known to work'}`;
}

function secretsVerdict(result: Result, leaked: string[]): { tone: Tone; title: string; lines: string[] } {
  const { secrets, gaps } = result;
  const rotated = secrets.filter(({ result }) => result !== 'not rotated' && result !== 'rewritten');
  const open = rotated.filter(({ result }) => result === 'not verified').length;
  const accepted = rotated.filter(({ result }) => result === 'accepted').length;
  const tone = open > 0 || leaked.length > 0 ? 'warning' : 'success';
  return {
    tone: accepted > 0 ? 'danger' : tone,
    title: result.headline,
    lines: [
      accepted > 0 && `A node that was left out still accepts ${count(accepted, 'old value')}.`,
      open > 0 && `${count(open, 'old value')} could not be tried everywhere.`,
      leaked.length > 0 && `These secrets have leaked too, and are still in use: ${targetList({ targets: leaked })}.`,
      ...gaps,
    ].filter((line) => line !== false),
  };
}

const DOWNLOAD_AGAIN =
  'Download the talosconfig and the kubeconfig again, under New credentials above. Those from the hand-off still trust the old CAs.';

export function NextSteps({
  result: { nextSteps, leftToUser },
  operation: { workloads, stages, newerHandoff },
}: {
  result: Result;
  operation: Operation;
}): ReactNode {
  const merge = nextSteps.find(({ topic }) => topic === 'credentials');
  const others = nextSteps.filter((step) => step !== merge);
  const text = merge ? `${DOWNLOAD_AGAIN} ${merge.text}` : DOWNLOAD_AGAIN;
  const download = create(NextStepSchema, { text, command: merge?.command ?? '' });
  const steps = hasHandoff(stages) && newerHandoff === '' ? [download, ...others] : others;
  return (
    <Card title="Next steps">
      <div className="padded">
        <Steps steps={steps} workloads={workloads} />
        {leftToUser.length > 0 && (
          <>
            <h3>Only you can change</h3>
            <Lines lines={leftToUser} />
          </>
        )}
      </div>
    </Card>
  );
}
