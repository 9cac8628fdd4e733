import { Code } from '@connectrpc/connect';
import { type ReactNode, useState } from 'react';
import type { Operation } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import type { GetCredentialsResponse } from '../../../proto/generated/ichor/v1/service_pb.ts';
import { api, refOf } from '../api/client.ts';
import { useAction } from '../api/hooks.ts';
import type { May } from '../api/permissions.ts';
import { Answer } from '../components/answer.tsx';
import { ActionButton, ConfirmButton } from '../components/controls.tsx';
import { Lines, MissingRight, Notice } from '../components/feedback.tsx';
import { Icon } from '../components/icon.tsx';
import { Card } from '../components/layout.tsx';
import { download } from '../download.ts';
import { isFinalAfterHandoff } from '../targets.ts';
import { awaitedWorkloads } from './awaited.tsx';
import { OperationLink } from './notices.tsx';
import { Steps } from './steps.tsx';
import { UntilRecovered } from './until-recovered.tsx';

const FILES = ['talosconfig', 'kubeconfig'] as const;

/** The names of the files that this tab has downloaded. At the hand-off, they survive a reload. */
function useDownloads({ handoffToken }: Operation): [readonly string[], (file: string) => void] {
  const keyOf = (file: string): string => `ichor.downloaded/${handoffToken}/${file}`;
  const [saved, setSaved] = useState<readonly string[]>(() =>
    FILES.filter((file) => sessionStorage.getItem(keyOf(file))),
  );
  function markSaved(file: string): void {
    setSaved([...saved, file]);
    if (handoffToken !== '') sessionStorage.setItem(keyOf(file), 'true');
  }
  return [saved, markSaved];
}

/** Names the nodes that do not answer, unless the operation's own message already does. */
function Unreachable({ operation: { nodes, late } }: { operation: Operation }): ReactNode {
  const names = nodes.filter(({ cells }) => cells.includes('unreachable')).map(({ name }) => name);
  if (names.length === 0 || late) return null;
  return (
    <Notice tone="danger" title={`Unreachable: ${names.join(', ')}`}>
      <p>The rotation cannot continue without every node. If this lasts, check that they are running and reachable.</p>
    </Notice>
  );
}

function nextStep(mayComplete: boolean, isLeftToAdmin: boolean): string {
  if (mayComplete) return 'You have downloaded both files. Take any steps above, then choose Complete hand-off';
  return isLeftToAdmin ? 'Ask an administrator to download both files first' : 'Download both files first';
}

/**
 * The card for the hand-off to the new talosconfig and kubeconfig. A user who may download these files can continue
 * only after downloading both.
 */
export function Credentials({ operation, may }: { operation: Operation; may: May }): ReactNode {
  const [issued, setIssued] = useState<GetCredentialsResponse>();
  const [saved, markSaved] = useDownloads(operation);
  const action = useAction();
  const { stepsBeforeSwitch, workloads } = operation;
  // Once the workloads block the rotation, their steps are at the top of the page.
  const isHeld = awaitedWorkloads(operation).length > 0;
  const steps = stepsBeforeSwitch.filter(({ workloadCount }) => !isHeld || workloadCount === 0);
  const target = refOf(operation);
  const stage = operation.stages.find(({ name }) => name === 'AwaitingCredentials');
  const handoff = operation.handoffComplete ? 'done' : stage?.state;
  const isLeftToAdmin = may('GetCredentials') === false;
  const hasBoth = FILES.every((file) => saved.includes(file));
  const isNext = hasBoth && may('AcknowledgeCredentials') === true;
  async function save(file: (typeof FILES)[number]): Promise<void> {
    // Earlier files may be dead: a hidden tab does not see a later rotation.
    const credentials = await api.getCredentials(target);
    setIssued(credentials);
    download(file, credentials[file]);
    markSaved(file);
  }
  if (operation.newerHandoff !== '') {
    return (
      <Card title="New credentials">
        <p className="padded">
          A later rotation is replacing them. Download them from{' '}
          <OperationLink beside={operation} name={operation.newerHandoff} /> at its hand-off.
        </p>
      </Card>
    );
  }
  if (handoff === 'todo') {
    return (
      <Card title="New credentials">
        <p className="padded muted">
          Once every node trusts the new CAs, the rotation waits for you to download a new talosconfig and kubeconfig.
        </p>
      </Card>
    );
  }
  return (
    <Card title={handoff === 'current' ? 'Before you complete the hand-off' : 'New credentials'}>
      <div className="padded stack">
        {stage?.state === 'current' && <Unreachable operation={operation} />}
        {steps.length > 0 && <Steps steps={steps} workloads={workloads} />}
        <p>
          {handoff === 'current' && `${nextStep(isNext, isLeftToAdmin)}. The old files will stop working. `}
          These files grant admin access, and the download is audited.
        </p>
        {handoff === 'current' && isLeftToAdmin && operation.credentialsUnsaved && (
          <Notice tone="warning" title="An administrator must act first">
            <p>You can complete the hand-off once an administrator has downloaded the files or exported the bundle.</p>
          </Notice>
        )}
        <div className={handoff === 'current' ? 'stack pinned' : 'stack'}>
          <Answer action={action} onDismiss={action.clear} />
          {action.error?.code === Code.Unavailable && (
            <UntilRecovered namespace={target.namespace} cluster={target.cluster} onRecovered={action.clear} />
          )}
          <div className="row">
            {FILES.map((file) => (
              <ActionButton
                key={file}
                action={action}
                work={() => save(file)}
                isDisabled={!may('GetCredentials')}
                variant={handoff === 'current' && !saved.includes(file) ? 'primary' : 'plain'}
              >
                <Icon name={saved.includes(file) ? 'check' : 'download'} />
                Download {file}
              </ActionButton>
            ))}
            {handoff === 'current' && may('AcknowledgeCredentials') && (
              <ConfirmButton
                label="Complete hand-off"
                variant="primary"
                isDisabled={isLeftToAdmin ? operation.credentialsUnsaved : !hasBoth}
                isNext={isNext}
                effect="The hand-off may still complete"
                question={`${isLeftToAdmin ? 'Has an administrator' : 'Have you'} saved the new credentials and taken these steps?`}
                details={<Steps steps={steps} />}
                work={() =>
                  api.acknowledgeCredentials({
                    ...target,
                    handoffToken: issued?.handoffToken ?? operation.handoffToken,
                  })
                }
              >
                Everyone who uses a talosconfig or kubeconfig from the old CAs will lose access.
                {isFinalAfterHandoff(operation.stages) &&
                  ` ${operation.state === 'Paused' ? 'Once you resume,' : 'After this step'} you cannot abort the rotation.`}
              </ConfirmButton>
            )}
          </div>
        </div>
        {isLeftToAdmin && <MissingRight to="download them" right="get on the bundle Secret" />}
        {handoff === 'current' && may('AcknowledgeCredentials') === false && (
          <MissingRight to="complete the hand-off" right="acknowledge on talosoperations" />
        )}
        {issued !== undefined && issued.verified.length > 0 && (
          <details>
            <summary>Where Ichor tested them</summary>
            <Lines lines={issued.verified} />
          </details>
        )}
      </div>
    </Card>
  );
}
