import type { ReactNode } from 'react';
import {
  Button,
  CheckboxButton,
  CheckboxField,
  type CheckboxFieldProps,
  Dialog,
  DialogTrigger,
  Heading,
  Modal,
} from 'react-aria-components';
import { type Action, useAction } from '../api/hooks.ts';
import { Failure } from './feedback.tsx';
import { Icon } from './icon.tsx';

export function Checkbox({
  title,
  description,
  ...props
}: CheckboxFieldProps & { title: string; description: string }): ReactNode {
  return (
    <CheckboxField {...props}>
      <CheckboxButton className="checkbox">
        <span className="box">
          <Icon name="check" />
        </span>
        <span>
          <strong>{title}</strong> <span className="muted">{description}</span>
        </span>
      </CheckboxButton>
    </CheckboxField>
  );
}

interface ActionButtonProps {
  readonly action: Action;
  readonly work: () => Promise<unknown>;
  readonly variant?: 'primary' | 'destructive' | 'plain';
  readonly isDisabled?: boolean;
  readonly children: ReactNode;
}

/** A button that makes a call and cannot be pressed again until the call ends. */
export function ActionButton({
  action,
  work,
  variant = 'plain',
  isDisabled = false,
  children,
}: ActionButtonProps): ReactNode {
  return (
    <Button
      className={`button ${variant}`}
      isDisabled={isDisabled}
      // Use `aria-disabled`, not React Aria's `isPending`, whose screen reader announcement refers to the button by ID.
      // Most buttons have unmounted by the time it is read.
      aria-disabled={action.isPending}
      onPress={() => {
        if (!action.isPending) action.run(work);
      }}
    >
      {action.isPending && <Icon name="spinner" />}
      {children}
    </Button>
  );
}

interface ConfirmProps extends Pick<ActionButtonProps, 'work' | 'children' | 'isDisabled'> {
  readonly label: string;
  readonly question: string;
  /** What to check before answering. */
  readonly details?: ReactNode;
  readonly variant: 'primary' | 'destructive';
  /** Why the call is no longer possible. The button is then gone, and a dialog that was open says this instead. */
  readonly tooLate?: string | undefined;
}

/** A button that asks before it makes its call. A refusal is shown in the dialog. */
export function ConfirmButton(props: ConfirmProps): ReactNode {
  const action = useAction();
  return (
    <DialogTrigger onOpenChange={action.clear}>
      {props.tooLate === undefined && (
        <Button className="button" isDisabled={props.isDisabled ?? false}>
          {props.label}
        </Button>
      )}
      {/* A call that has been sent cannot be cancelled. */}
      <Modal className="modal narrow" isDismissable={!action.isPending} isKeyboardDismissDisabled={action.isPending}>
        <Dialog role="alertdialog" className="stack">
          {({ close }) => <Confirmation {...props} action={action} close={close} />}
        </Dialog>
      </Modal>
    </DialogTrigger>
  );
}

function Confirmation({
  label,
  question,
  details,
  variant,
  tooLate,
  work,
  action,
  close,
  children,
}: ConfirmProps & { action: Action; close: () => void }): ReactNode {
  const isPossible = tooLate === undefined;
  return (
    <>
      <Heading slot="title">{isPossible ? question : `It is too late to ${label.toLowerCase()}`}</Heading>
      {isPossible && details}
      {isPossible ? <p>{children}</p> : <p role="alert">{tooLate}</p>}
      <div className="stack pinned">
        <Failure error={action.error} />
        <div className="row end">
          <Button slot="close" className="button" isDisabled={action.isPending}>
            {isPossible ? 'Cancel' : 'Close'}
          </Button>
          {isPossible && (
            <ActionButton action={action} variant={variant} work={() => work().then(close)}>
              {label}
            </ActionButton>
          )}
        </div>
      </div>
    </>
  );
}
