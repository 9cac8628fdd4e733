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
  Tab,
  TabList,
  TabPanel,
  Tabs,
  TextField,
} from 'react-aria-components';
import { DEFAULT_CA_TARGETS } from '../../../api/v1alpha1/targets.ts';
import type { PlanOperationResponse } from '../../../proto/generated/ichor/v1/service_pb.ts';
import { api, type ClusterRef } from '../api/client.ts';
import { useAction } from '../api/hooks.ts';
import { ActionButton, Checkbox } from '../components/controls.tsx';
import { Failure, Notice } from '../components/feedback.tsx';
import { Icon } from '../components/icon.tsx';
import { navigate, operationPath } from '../routes.ts';
import { CAS, KEYS, SECRETS, targetList } from '../targets.ts';
import { PlanView } from './plan-view.tsx';

const TABS = {
  cas: { title: 'Certificate authorities', targets: CAS },
  keys: { title: 'Keys', targets: KEYS },
  secrets: { title: 'All secrets', targets: SECRETS },
} as const;

interface Choice {
  readonly kind: keyof typeof TABS;
  readonly cas: string[];
  readonly keys: string[];
  readonly secrets: string[];
  readonly compromised: boolean;
  readonly sourceSecret: string;
  readonly restartWorkloads: boolean;
}

/** A plan with the request that produced it: what starts is exactly what was reviewed. */
interface Reviewed {
  readonly request: ClusterRef & {
    caTargets: string[];
    keyTargets: string[];
    targets: string[];
    compromised: boolean;
    sourceSecret: string;
    restartWorkloads: boolean;
  };
  readonly response: PlanOperationResponse;
}

export function StartButton({ target }: { target: ClusterRef }): ReactNode {
  return (
    <DialogTrigger>
      <Button className="button primary">
        <Icon name="rotate" />
        Rotate
      </Button>
      <Modal className="modal">
        <Dialog className="stack">
          <Steps target={target} />
        </Dialog>
      </Modal>
    </DialogTrigger>
  );
}

function Steps({ target }: { target: ClusterRef }): ReactNode {
  const [choice, setChoice] = useState<Choice>({
    kind: 'cas',
    cas: [...DEFAULT_CA_TARGETS],
    keys: ['etcd-encryption'],
    secrets: SECRETS.map(({ name }) => name),
    compromised: false,
    sourceSecret: '',
    restartWorkloads: false,
  });
  const [reviewed, setReviewed] = useState<Reviewed>();
  const action = useAction();
  const compromised = choice.kind === 'secrets' && choice.compromised;
  // After a leak every workload restarts anyway.
  const affectsPods =
    !compromised && choice[choice.kind].some((name) => name === 'kubernetes' || name === 'service-account');
  async function plan(): Promise<void> {
    const request = {
      ...target,
      caTargets: choice.kind === 'cas' ? choice.cas : [],
      keyTargets: choice.kind === 'keys' ? choice.keys : [],
      targets: choice.kind === 'secrets' ? choice.secrets : [],
      compromised,
      sourceSecret: choice.kind === 'secrets' ? choice.sourceSecret.trim() : '',
      restartWorkloads: affectsPods && choice.restartWorkloads,
    };
    setReviewed({ request, response: await api.planOperation(request) });
  }
  if (reviewed !== undefined) return <Review {...reviewed} onBack={() => setReviewed(undefined)} />;
  return (
    <>
      <Heading slot="title">Rotate {target.cluster}</Heading>
      <Tabs
        className="stack"
        selectedKey={choice.kind}
        onSelectionChange={(key) => setChoice({ ...choice, kind: key as Choice['kind'] })}
      >
        <TabList aria-label="What to rotate">
          {Object.entries(TABS).map(([id, { title }]) => (
            <Tab key={id} id={id}>
              {title}
            </Tab>
          ))}
        </TabList>
        <TabPanel key={choice.kind} id={choice.kind}>
          <CheckboxGroup
            aria-label="Targets"
            className="targets"
            value={choice[choice.kind]}
            onChange={(names) => setChoice({ ...choice, [choice.kind]: names })}
          >
            {TABS[choice.kind].targets.map(({ name, ...text }) => (
              <Checkbox key={name} value={name} {...text} />
            ))}
          </CheckboxGroup>
        </TabPanel>
      </Tabs>
      {choice.kind === 'secrets' && target.namespace !== '' && (
        <TextField
          className="field"
          value={choice.sourceSecret}
          onChange={(sourceSecret) => setChoice({ ...choice, sourceSecret })}
        >
          <Label>Secret with your own bundle (optional)</Label>
          <Input placeholder="Ichor generates the new secrets" />
        </TextField>
      )}
      {choice.kind === 'secrets' && (
        <Checkbox
          title="After a leak"
          description="Invalidates old tokens at once, restarts every workload and keeps no copy of the old secrets."
          isSelected={compromised}
          onChange={(isSelected) => setChoice({ ...choice, compromised: isSelected })}
        />
      )}
      {compromised && choice.secrets.length < SECRETS.length && (
        <Notice tone="warning" title="Some secrets are not selected">
          <p>A leaked secret that stays in place may give access to the new ones.</p>
        </Notice>
      )}
      {affectsPods && (
        <Checkbox
          title="Restart all affected workloads"
          description={
            choice.kind !== 'keys'
              ? 'By default, Ichor restarts only system workloads.'
              : 'Shortens the wait for old tokens to be replaced.'
          }
          isSelected={choice.restartWorkloads}
          onChange={(restartWorkloads) => setChoice({ ...choice, restartWorkloads })}
        />
      )}
      <Failure error={action.error} />
      <div className="row end">
        <Button slot="close" className="button">
          Cancel
        </Button>
        <ActionButton action={action} work={plan} variant="primary" isDisabled={choice[choice.kind].length === 0}>
          Review plan
        </ActionButton>
      </div>
    </>
  );
}

function Review({ request, response, onBack }: Reviewed & { onBack: () => void }): ReactNode {
  const action = useAction();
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
        <p className="muted">
          {targetList(response)}
          {request.compromised && ', after a leak'}
        </p>
      </div>
      {response.plan && <PlanView plan={response.plan} />}
      <div className="stack modal-foot">
        <Failure error={action.error} />
        <div className="row end">
          <Button className="button" onPress={onBack}>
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
