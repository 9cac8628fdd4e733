import { type ReactNode, useState } from 'react';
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
import { Answer, isInDoubt } from './answer.tsx';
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
  /** As in `Action`. Give it for every call that changes something. */
  readonly effect?: string;
  readonly variant?: 'primary' | 'destructive' | 'plain';
  readonly isDisabled?: boolean;
  readonly children: ReactNode;
}

/** A button that makes a call and cannot be pressed again until the call ends. */
export function ActionButton({
  action,
  work,
  effect,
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
        if (!action.isPending) action.run(work, effect);
      }}
    >
      {action.isPending && <Icon name="spinner" />}
      {children}
    </Button>
  );
}

interface CallDialog {
  readonly isOpen: boolean;
  readonly onOpenChange: (isOpen: boolean) => void;
  /** Closes the dialog because its call has succeeded. */
  readonly close: () => void;
}

/**
 * The state of a dialog that makes a call. A call that has been sent cannot be cancelled, so the dialog stays until it
 * says so. If the user closes it and the call then fails, it opens again.
 */
export function useCallDialog(action: Action, startsOpen = false): CallDialog {
  const [isOpen, setOpen] = useState(startsOpen);
  if (action.error !== undefined && !isOpen) setOpen(true);
  return {
    isOpen,
    onOpenChange(opens) {
      if (!opens && action.isPending && !action.isLate) return;
      action.clear();
      setOpen(opens);
    },
    close: () => setOpen(false),
  };
}

interface ConfirmProps extends Pick<ActionButtonProps, 'work' | 'children' | 'isDisabled'> {
  readonly label: string;
  readonly question: string;
  readonly effect: string;
  /** Marks the button as the user's next step. */
  readonly isNext?: boolean;
  /** What to check before answering. */
  readonly details?: ReactNode;
  readonly variant: 'primary' | 'destructive';
  /** Why the call is no longer possible. The button is then gone, and a dialog that was open says this instead. */
  readonly tooLate?: string | undefined;
}

/** A button that asks before it makes its call. A refusal is shown in the dialog. */
export function ConfirmButton(props: ConfirmProps): ReactNode {
  const action = useAction();
  const dialog = useCallDialog(action);
  return (
    <DialogTrigger isOpen={dialog.isOpen} onOpenChange={dialog.onOpenChange}>
      {props.tooLate === undefined && (
        <Button className={props.isNext ? 'button primary' : 'button'} isDisabled={props.isDisabled ?? false}>
          {action.isLate && <Icon name="spinner" />}
          {props.label}
        </Button>
      )}
      <Modal className="modal narrow" isDismissable>
        <Dialog role="alertdialog" className="stack">
          <Confirmation {...props} action={action} close={dialog.close} />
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
  effect,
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
        <Answer action={action} />
        <div className="row end">
          <Button slot="close" className="button" isDisabled={action.isPending && !action.isLate}>
            {isPossible && !isInDoubt(action) ? 'Cancel' : 'Close'}
          </Button>
          {isPossible && (
            <ActionButton action={action} variant={variant} effect={effect} work={() => work().then(close)}>
              {label}
            </ActionButton>
          )}
        </div>
      </div>
    </>
  );
}
