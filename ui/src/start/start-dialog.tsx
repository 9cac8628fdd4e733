import { type ReactNode, useEffect, useRef, useState } from 'react';
import {
  Button,
  CheckboxGroup,
  Dialog,
  DialogTrigger,
  Heading,
  Input,
  Label,
  Modal,
  TextField,
} from 'react-aria-components';
import { DEFAULT_CA_TARGETS } from '../../../api/v1alpha1/targets.ts';
import type { PlanOperationResponse } from '../../../proto/generated/ichor/v1/service_pb.ts';
import { api, type ClusterRef } from '../api/client.ts';
import { type Action, useAction } from '../api/hooks.ts';
import { ActionButton, Checkbox } from '../components/controls.tsx';
import { Failure, Notice } from '../components/feedback.tsx';
import { Icon } from '../components/icon.tsx';
import { navigate, operationPath } from '../routes.ts';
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
    reboots: string;
    skipWorkloads: string[];
  };
  readonly response: PlanOperationResponse;
}

interface StartProps {
  readonly target: ClusterRef;
  /** Offer only a rotation of leaked secrets, the one kind that may start while another operation is unfinished. */
  readonly isLeakOnly?: boolean;
}

export function StartButton({ target, isLeakOnly = false }: StartProps): ReactNode {
  const starting = useAction();
  return (
    <DialogTrigger onOpenChange={starting.clear}>
      <Button className={isLeakOnly ? 'button' : 'button primary'}>
        <Icon name={isLeakOnly ? 'warning' : 'rotate'} />
        {isLeakOnly ? 'Respond to a leak' : 'Rotate'}
      </Button>
      <Modal className="modal" isKeyboardDismissDisabled={starting.isPending}>
        <Dialog className="stack">
          <Steps target={target} isLeakOnly={isLeakOnly} starting={starting} />
        </Dialog>
      </Modal>
    </DialogTrigger>
  );
}

function Steps({ target, isLeakOnly, starting }: Required<StartProps> & { starting: Action }): ReactNode {
  const [compromised, setCompromised] = useState(isLeakOnly);
  // A leak has its own choices, so that the others return when its box is unticked.
  const usual = useState<string[]>([...DEFAULT_CA_TARGETS]);
  const leaked = useState<string[]>(ALL);
  const [targets, setTargets] = compromised ? leaked : usual;
  const [restartPolicy, restartBoxes] = useRestartChoice(compromised);
  const [sparesReboots, setSparesReboots] = useState(false);
  const [skipped, setSkipped] = useState('');
  const [sourceSecret, setSourceSecret] = useState('');
  const [reviewed, setReviewed] = useState<Reviewed>();
  const action = useAction();
  const hasAll = targets.length === ALL.length;
  const affectsPods = targets.some((name) => name === 'kubernetes' || name === 'service-account');
  async function plan(): Promise<void> {
    const request = {
      ...target,
      targets,
      compromised,
      sourceSecret: sourceSecret.trim(),
      restartPolicy: affectsPods ? restartPolicy : '',
      reboots: targets.includes('etcd') && sparesReboots ? 'Needed' : '',
      skipWorkloads: affectsPods ? skipped.split(/[\s,]+/).filter(Boolean) : [],
    };
    setReviewed({ request, response: await api.planOperation(request) });
  }
  function back(): void {
    starting.clear();
    setReviewed(undefined);
  }
  if (reviewed !== undefined) return <Review {...reviewed} action={starting} onBack={back} />;
  return (
    <>
      <Heading slot="title">Rotate {target.cluster}</Heading>
      <Checkbox
        title="After a leak"
        description="Selects all nine secrets, invalidates old tokens and restarts workloads. Of the old secrets, Ichor keeps only the keys that open earlier backups."
        isSelected={compromised}
        isReadOnly={isLeakOnly && compromised}
        onChange={(isSelected) => {
          setCompromised(isSelected);
          leaked[1](ALL);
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
      {compromised && !hasAll && (
        <Notice tone="warning" title="Some secrets are not selected">
          <p>A leaked secret that stays in place may give access to the new ones.</p>
        </Notice>
      )}
      {targets.includes('etcd') && (
        <Checkbox
          title="Reboot only where needed"
          description="Spares a control plane on which Talos restarts etcd itself, as 1.15 can. Untested on a real Talos 1.15."
          isSelected={sparesReboots}
          onChange={setSparesReboots}
        />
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
        <Failure error={action.error} />
        <div className="row end">
          <Button className="button" onPress={() => setTargets(hasAll ? [] : ALL)}>
            {hasAll ? 'Select none' : 'Select all'}
          </Button>
          <Button slot="close" className="button">
            Cancel
          </Button>
          <ActionButton action={action} work={plan} variant="primary" isDisabled={targets.length === 0}>
            Review plan
          </ActionButton>
        </div>
      </div>
    </>
  );
}

function Review({ request, response, action, onBack }: Reviewed & { action: Action; onBack: () => void }): ReactNode {
  const clusterName = response.plan?.clusterName;
  const top = useRef<HTMLDivElement>(null);
  // The focus goes to the top of the plan, so that a second Enter cannot start the rotation.
  useEffect(() => top.current?.focus(), []);
  async function start(): Promise<void> {
    const { operation } = await api.createOperation({
      ...request,
      approvedNodes: response.plan?.approvedNodes ?? [],
      sourceFingerprint: response.plan?.source?.fingerprint ?? '',
    });
    if (operation !== undefined) navigate(operationPath(operation));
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
        <Failure error={action.error} />
        <div className="row end">
          <Button className="button" onPress={onBack} isDisabled={action.isPending}>
            Back
          </Button>
          <ActionButton action={action} work={start} variant="primary" isDisabled={response.plan?.blocker !== ''}>
            Start rotation
          </ActionButton>
        </div>
      </div>
    </>
  );
}
