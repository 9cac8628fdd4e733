import { timestampMs } from '@bufbuild/protobuf/wkt';
import { Code } from '@connectrpc/connect';
import { type ReactNode, useCallback, useEffect, useState } from 'react';
import { AbortedSchema, type Operation } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { api, type OperationRef } from '../api/client.ts';
import { useAction, useStream } from '../api/hooks.ts';
import { type May, usePermissions } from '../api/permissions.ts';
import { Answer } from '../components/answer.tsx';
import { Instructions, Remedies } from '../components/command.tsx';
import { type Look, lookOf, Notice, StateBadge, Status } from '../components/feedback.tsx';
import { Page } from '../components/layout.tsx';
import { Loaded } from '../components/loaded.tsx';
import { dateTime, localized, reasonTitle, span } from '../format.ts';
import { ClusterApprovals } from '../policies/approval.tsx';
import { clusterPath } from '../routes.ts';
import { hasHandoff } from '../targets.ts';
import { Actions } from './actions.tsx';
import { Awaited, awaitedWorkloads } from './awaited.tsx';
import { Clients } from './clients.tsx';
import { Credentials } from './credentials.tsx';
import { History } from './history.tsx';
import { NodeGrid } from './node-grid.tsx';
import { Notices } from './notices.tsx';
import { Replacements, Rewrite, Stepper } from './panels.tsx';
import { Removed } from './removed.tsx';
import { Resource } from './resource.tsx';
import { NextSteps, Outcome } from './result.tsx';
import { shownWorkloads } from './steps.tsx';
import { Workloads, WorkloadsBadge } from './workloads.tsx';

export function OperationPage({ target }: { target: OperationRef }): ReactNode {
  const watch = useCallback(
    async function* (signal: AbortSignal) {
      for await (const { operation } of api.watchOperation(target, { signal })) yield operation;
    },
    [target],
  );
  const remote = useStream<Operation>(watch);
  const action = useAction();
  const may = usePermissions(target, target.name);
  const { data, error } = remote;
  const [abort] = error?.findDetails(AbortedSchema) ?? [];
  const { clear } = action;
  // An error is out of date once the operation has moved on, or the page has a connection again.
  const standing = error ? undefined : `${data?.state} ${data?.stage}`;
  useEffect(() => (standing === undefined ? undefined : clear()), [standing, clear]);
  const [seen, setSeen] = useState<OperationRef>();
  if (data !== undefined && seen !== target) setSeen(target);
  return (
    <Page
      title={target.name}
      error={error}
      parents={[
        { title: 'Clusters', href: '/' },
        { title: target.cluster, href: clusterPath(target) },
      ]}
      badges={
        data && (
          <>
            <StateBadge state={data.state} aborting={data.aborting} />
            <WorkloadsBadge operation={data} />
          </>
        )
      }
      subtitle={abort ? `Aborted ${dateTime(abort.time)}` : data && subtitleOf(data)}
      actions={data && <Actions operation={data} action={action} may={may} />}
    >
      <Answer action={action} onDismiss={clear} />
      {error?.code === Code.NotFound ? (
        <Removed target={target} abort={abort} wasSeen={seen === target} may={may} />
      ) : (
        <Loaded remote={remote}>
          {(operation) => (
            <>
              <Progress operation={operation} may={may} />
              <Resource target={target} />
            </>
          )}
        </Loaded>
      )}
    </Page>
  );
}

function subtitleOf({ state, targets, compromised, createdAt, completedAt, requestedBy }: Operation): string {
  return [
    compromised ? 'Rotation after a leak' : targets.length === 0 ? 'Drift repair' : 'Rotation',
    `${state === 'Queued' || state === 'Refused' ? 'Created' : 'Started'} ${dateTime(createdAt)}${requestedBy && ` by ${requestedBy}`}`,
    ...(createdAt && completedAt ? [`Took ${span(timestampMs(completedAt) - timestampMs(createdAt))}`] : []),
  ].join(' · ');
}

/** A running operation has one of these reasons only between the user's answer and the engine's next step. */
const ANSWERED = ['AwaitingCredentials', 'PausedByUser', 'WaitingApproval'];

function titleOf({ state, reason, aborting }: Operation): string {
  if (aborting && state === 'Blocked') return `The abort is blocked: ${reasonTitle(reason, true)}`;
  return state === 'Running' && ANSWERED.includes(reason) ? 'Continuing' : reasonTitle(reason, state === 'Blocked');
}

/** What the operation is doing or waiting for, with the advice. */
function Standing({ operation }: { operation: Operation }): ReactNode {
  const { state, reason, message, advice } = operation;
  // The card for the hand-off has its steps, unless a node is down.
  const isNodeDown = reason === 'AwaitingCredentials' && operation.late;
  const look: Look = isNodeDown ? { tone: 'danger' } : operation.late ? { tone: 'warning' } : lookOf(state);
  const isAdvised = state !== 'Completed' && (reason !== 'AwaitingCredentials' || isNodeDown) && advice !== '';
  return (
    <Notice {...look} title={isNodeDown ? 'A node is unavailable' : titleOf(operation)}>
      <p>{localized(message)}</p>
      {isAdvised && <Advice operation={operation} />}
    </Notice>
  );
}

function Advice({ operation }: { operation: Operation }): ReactNode {
  const { state, reason, advice, remedies } = operation;
  if (awaitedWorkloads(operation).length > 0) return <Awaited operation={operation} />;
  return (
    <>
      {state === 'Blocked' && reason === 'AwaitingExport' && (
        <p>The previous key stays in use meanwhile. The rotation continues by itself after an export.</p>
      )}
      {remedies.length > 0 ? <Remedies remedies={remedies} /> : <Instructions text={advice} />}
      {reason === 'RebootErasesData' && operation.stage === 'Pending' && (
        <p>The rotation then starts by itself. To prevent that, delete it first.</p>
      )}
    </>
  );
}

function Progress({ operation, may }: { operation: Operation; may: May }): ReactNode {
  const { state, stage, reason, result, aborting } = operation;
  const isHandoff = stage === 'AwaitingCredentials' && !aborting;
  // While the operation runs, its nodes come first.
  const isOwnersTurn = isHandoff || state === 'Completed';
  const awaited = awaitedWorkloads(operation).map(({ name }) => name);
  const shown = isHandoff && awaited.length === 0 ? operation.stepsBeforeSwitch.flatMap(shownWorkloads) : awaited;
  const hasCredentials = hasHandoff(operation.stages) && stage !== 'AwaitingCredentials' && !aborting;
  // The key discards credentials that were issued before a stage or a later rotation changed the CAs.
  const credentials = <Credentials key={`${stage} ${operation.newerHandoff}`} operation={operation} may={may} />;
  return (
    <>
      <Status>
        {result || (state === 'Completed' && operation.workloadCount > 0) ? (
          <Outcome operation={operation} />
        ) : (
          <Standing operation={operation} />
        )}
      </Status>
      <Notices operation={operation} />
      {reason === 'WaitingApproval' && state !== 'Running' && (
        <ClusterApprovals namespace={operation.namespace} cluster={operation.cluster} />
      )}
      <Stepper operation={operation} />
      {(isHandoff || (hasCredentials && result)) && credentials}
      {result && <NextSteps result={result} operation={operation} />}
      {isOwnersTurn && <Workloads operation={operation} shown={shown} />}
      <div className="columns">
        <div className="stack">
          {result && <Replacements operation={operation} />}
          {operation.rewrite && <Rewrite progress={operation.rewrite} />}
          <NodeGrid operation={operation} />
          <Clients operation={operation} />
          {!result && <Replacements operation={operation} />}
          {hasCredentials && !result && credentials}
        </div>
        <History entries={operation.history} isFull={operation.historyFull} />
      </div>
      {!isOwnersTurn && <Workloads operation={operation} />}
    </>
  );
}
