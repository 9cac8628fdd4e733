import type { ReactNode } from 'react';
import { Link } from 'react-aria-components';
import type { Aborted } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import type { OperationRef } from '../api/client.ts';
import type { May } from '../api/permissions.ts';
import { Notice, Prose, Status } from '../components/feedback.tsx';
import { Card, Empty } from '../components/layout.tsx';
import { clusterPath } from '../routes.ts';
import { targetList } from '../targets.ts';
import { credentialsAfter } from './abort-text.ts';
import { OperationLink } from './notices.tsx';
import { Steps } from './steps.tsx';

interface RemovedProps {
  readonly target: OperationRef;
  readonly abort: Aborted | undefined;
  /** Whether this page has shown the operation. */
  readonly wasSeen: boolean;
  readonly may: May;
}

/** The page of an operation that is not in the store. */
export function Removed({ target, abort, wasSeen, may }: RemovedProps): ReactNode {
  const link = <Link href={clusterPath(target)}>Go to the cluster</Link>;
  if (abort === undefined)
    return <Empty title={wasSeen ? 'The operation was deleted' : 'This operation does not exist'}>{link}</Empty>;
  const { message, discarded, replaced, leaked, nextSteps, replacedBy } = abort;
  return (
    <>
      <Status>
        <Notice tone="success" title="The abort is complete">
          {discarded.length > 0 && (
            <p>The cluster keeps its previous values of: {targetList({ targets: discarded })}.</p>
          )}
          {replaced.length > 0 && <p>Replaced, and not rolled back: {targetList({ targets: replaced })}.</p>}
          {replacedBy === '' && <p>{credentialsAfter(abort)}</p>}
          <p className="muted sentence">
            <Prose text={message} />
          </p>
          {link}
        </Notice>
      </Status>
      {replacedBy !== '' && (
        <Notice tone="info" title="A leak response has replaced this rotation">
          <p>
            Follow <OperationLink beside={target} name={replacedBy} /> instead.
          </p>
        </Notice>
      )}
      {leaked.length > 0 && (
        <Notice tone="danger" title="The leaked secrets still work">
          <p>
            {may('CreateOperation') ? (
              <Link href={clusterPath(target)} routerOptions={{ leaked }}>
                Start another rotation
              </Link>
            ) : (
              'Start another rotation'
            )}{' '}
            to replace them: {targetList({ targets: leaked })}.
          </p>
        </Notice>
      )}
      {nextSteps.length > 0 && (
        <Card title="Next steps">
          <div className="padded">
            <Steps steps={nextSteps} workloads={[]} />
          </div>
        </Card>
      )}
    </>
  );
}
