import { type ReactNode, useEffect, useRef, useState } from 'react';
import {
  Button,
  CheckboxGroup,
  Dialog,
  DialogTrigger,
  Heading,
  Input,
  Label,
  Link,
  Modal,
  TextField,
} from 'react-aria-components';
import { DEFAULT_CA_TARGETS } from '../../../api/v1alpha1/targets.ts';
import type { Cluster } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import type { PlanOperationResponse } from '../../../proto/generated/ichor/v1/service_pb.ts';
import { api, type ClusterRef } from '../api/client.ts';
import { type Action, useAction } from '../api/hooks.ts';
import { Answer, isInDoubt } from '../components/answer.tsx';
import { ActionButton, Checkbox, useCallDialog } from '../components/controls.tsx';
import { Notice } from '../components/feedback.tsx';
import { Icon } from '../components/icon.tsx';
import { navigate, operationPath, useArrival } from '../routes.ts';
import { SECRETS, targetList } from '../targets.ts';
import { PlanView } from './plan-view.tsx';
import { useRestartChoice } from './restart-choice.tsx';

const ALL = SECRETS.map(({ name }) => name);

/** A plan with the request that produced it: what starts is exactly what was reviewed. */
interface Reviewed {
  readonly request: ClusterRef & {
    targets: string[];
    compromised: boolean;
    sourceSecret: string;
    restartPolicy: string;
    skipWorkloads: string[];
  };
  readonly response: PlanOperationResponse;
  /** The operation that was unfinished at the time. */
  readonly ahead: string | undefined;
}

interface StartProps {
  readonly target: ClusterRef;
  readonly cluster: Cluster;
}

export function StartButton({ target, cluster }: StartProps): ReactNode {
  const starting = useAction();
  const [asked, setAsked] = useState(useArrival()?.leaked);
  const dialog = useCallDialog(starting, asked !== undefined);
  // The plan outlasts the dialog, which the user may close while the request to start has no answer.
  const [reviewed, setReviewed] = useState<Reviewed>();
  const active = cluster.activeOperation?.name;
  const found = cluster.findings.flatMap(({ kind, targets }) => (kind === 'Exposed' ? targets : []));
  // During an operation, the button is for a new leak.
  const exposed = ALL.filter((name) => active === undefined && (asked ?? found).includes(name));
  function onOpenChange(opens: boolean): void {
    if (opens && !starting.isPending) {
      setAsked(undefined);
      setReviewed(undefined);
    }
    dialog.onOpenChange(opens);
  }
  return (
    <DialogTrigger isOpen={dialog.isOpen} onOpenChange={onOpenChange}>
      <Button className={active ? 'button' : 'button primary'}>
        {starting.isLate ? <Icon name="spinner" /> : <Icon name={active ? 'warning' : 'rotate'} />}
        {active ? 'Respond to a leak' : 'Rotate'}
      </Button>
      <Modal className="modal">
        <Dialog className="stack">
          <Steps {...{ target, active, exposed, starting, reviewed }} onReviewed={setReviewed} />
        </Dialog>
      </Modal>
    </DialogTrigger>
  );
}

interface StepsProps {
  readonly target: ClusterRef;
  /** The unfinished operation. Beside one, only a rotation of leaked secrets may start. */
  readonly active: string | undefined;
  /** The leaked secrets that are still in use. */
  readonly exposed: string[];
  readonly starting: Action;
  readonly reviewed: Reviewed | undefined;
  readonly onReviewed: (reviewed: Reviewed | undefined) => void;
}

function Steps({ target, active, exposed, starting, reviewed, onReviewed }: StepsProps): ReactNode {
  const isLeakOnly = active !== undefined;
  const afterLeak = exposed.length > 0 ? exposed : ALL;
  const [compromised, setCompromised] = useState(isLeakOnly || exposed.length > 0);
  // A leak has its own choices, so that the others return when its box is unticked.
  const usual = useState<string[]>([...DEFAULT_CA_TARGETS]);
  const leaked = useState<string[]>(afterLeak);
  const [targets, setTargets] = compromised ? leaked : usual;
  const [restartPolicy, restartBoxes] = useRestartChoice(compromised);
  const [skipped, setSkipped] = useState('');
  const [sourceSecret, setSourceSecret] = useState('');
  const action = useAction();
  // A plan that arrived after Cancel would replace the form that the user has opened since.
  const planning = useRef<AbortController>(undefined);
  useEffect(() => () => planning.current?.abort(), []);
  const hasAll = targets.length === ALL.length;
  const affectsPods = targets.some((name) => name === 'kubernetes' || name === 'service-account');
  async function plan(request: Reviewed['request']): Promise<void> {
    planning.current = new AbortController();
    const response = await api.planOperation(request, { signal: planning.current.signal });
    starting.clear();
    onReviewed({ request, response, ahead: active });
  }
  function review(): Promise<void> {
    return plan({
      ...target,
      targets,
      compromised,
      sourceSecret: sourceSecret.trim(),
      restartPolicy: affectsPods ? restartPolicy : '',
      skipWorkloads: affectsPods ? skipped.split(/[\s,]+/).filter(Boolean) : [],
    });
  }
  function back(): void {
    starting.clear();
    action.clear();
    onReviewed(undefined);
  }
  if (reviewed !== undefined)
    return (
      <Review
        {...reviewed}
        active={active}
        action={starting}
        checking={action}
        onCheck={() => plan(reviewed.request)}
        onBack={back}
      />
    );
  return (
    <>
      <Heading slot="title">Rotate {target.cluster}</Heading>
      {exposed.length > 0 && (
        <Notice tone="danger" title="Leaked secrets are in use">
          <p>{targetList({ targets: exposed })}</p>
        </Notice>
      )}
      <Checkbox
        title="After a leak"
        description={`Selects ${exposed.length > 0 ? 'the secrets that are still exposed' : 'all nine secrets'}, invalidates old tokens and restarts workloads. Of the old secrets, Ichor keeps only the keys that open earlier backups.`}
        isSelected={compromised}
        isReadOnly={isLeakOnly && compromised}
        onChange={(isSelected) => {
          setCompromised(isSelected);
          leaked[1](afterLeak);
        }}
      />
      <CheckboxGroup aria-label="Targets" className="targets" value={targets} onChange={setTargets}>
        {SECRETS.map(({ name, ...text }) => (
          <Checkbox key={name} value={name} {...text} />
        ))}
      </CheckboxGroup>
      {target.namespace !== '' && (
        <TextField className="field" value={sourceSecret} onChange={setSourceSecret}>
          <Label>Secret with your own bundle (optional)</Label>
          <Input placeholder="Ichor generates the new secrets" />
        </TextField>
      )}
      {compromised && !afterLeak.every((name) => targets.includes(name)) && (
        <Notice tone="warning" title="Some secrets are not selected">
          <p>A leaked secret that stays in place may give access to the new ones.</p>
        </Notice>
      )}
      {affectsPods && (
        <>
          {restartBoxes}
          <TextField className="field" value={skipped} onChange={setSkipped}>
            <Label>Workloads to skip (optional)</Label>
            <Input placeholder="namespace/name, namespace/name" />
          </TextField>
        </>
      )}
      <div className="stack modal-foot pinned">
        <Answer action={action} />
        <div className="row end">
          <Button className="button" onPress={() => setTargets(hasAll ? [] : ALL)}>
            {hasAll ? 'Select none' : 'Select all'}
          </Button>
          <Button slot="close" className="button">
            Cancel
          </Button>
          <ActionButton action={action} work={review} variant="primary" isDisabled={targets.length === 0}>
            Review plan
          </ActionButton>
        </div>
      </div>
    </>
  );
}

interface ReviewProps extends Reviewed, Pick<StepsProps, 'active'> {
  readonly action: Action;
  readonly checking: Action;
  readonly onCheck: () => Promise<void>;
  readonly onBack: () => void;
}

function Review({ request, response, ahead, active, action, checking, onCheck, onBack }: ReviewProps): ReactNode {
  // Even a refusal may follow a start, if the browser has resent the request to another replica.
  const hasStarted = active !== undefined && active !== ahead && (action.isLate || action.error !== undefined);
  const isBlocked = response.plan?.blocker !== '';
  const clusterName = response.plan?.clusterName;
  const top = useRef<HTMLDivElement>(null);
  // The focus goes to the top of the plan, so that a second Enter cannot start the rotation.
  useEffect(() => response && top.current?.focus(), [response]);
  async function start(): Promise<void> {
    const { pathname } = location;
    const { operation } = await api.createOperation({
      ...request,
      approvedNodes: response.plan?.approvedNodes ?? [],
      sourceFingerprint: response.plan?.source?.fingerprint ?? '',
    });
    if (operation !== undefined && location.pathname === pathname) navigate(operationPath(operation));
  }
  return (
    <>
      <div ref={top} tabIndex={-1}>
        <Heading slot="title">Plan for {request.cluster}</Heading>
        <p>
          {[
            clusterName !== request.cluster && clusterName && `Named ${clusterName} in Talos`,
            response.plan?.endpoint || 'Endpoint unknown',
            request.namespace && `TalosCluster ${request.namespace}/${request.cluster}`,
          ]
            .filter(Boolean)
            .join(' · ')}
        </p>
        <p className="muted">
          {targetList(response)}
          {request.compromised && ', after a leak'}
        </p>
      </div>
      {response.plan && <PlanView plan={response.plan} targets={response.targets} />}
      <div className="stack modal-foot pinned">
        <Answer action={checking.isPending || checking.error ? checking : action} />
        {hasStarted && (
          <p role="status">
            An operation has started: <Link href={operationPath({ ...request, name: active })}>{active}</Link>
          </p>
        )}
        <div className="row end">
          {isInDoubt(action) || checking.isLate ? (
            <Button slot="close" className="button">
              Close
            </Button>
          ) : (
            <Button className="button" onPress={onBack} isDisabled={action.isPending || checking.isPending}>
              Back
            </Button>
          )}
          {(isBlocked || (action.error !== undefined && !isInDoubt(action))) && (
            <ActionButton action={checking} work={onCheck} variant={isBlocked ? 'primary' : 'plain'}>
              Check again
            </ActionButton>
          )}
          <ActionButton
            action={action}
            work={start}
            effect="The rotation may still start"
            variant={isBlocked || hasStarted ? 'plain' : 'primary'}
            isDisabled={isBlocked || checking.isPending}
          >
            Start rotation
          </ActionButton>
        </div>
      </div>
    </>
  );
}
