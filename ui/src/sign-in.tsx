import type { ConnectError } from '@connectrpc/connect';
import { type ReactNode, useState } from 'react';
import { Button, FieldError, Form, Input, Label, TextField } from 'react-aria-components';
import { setMalformed, setToken, stopBorrowing, useMalformed } from './api/token.ts';
import { tokenIn } from './api/token-text.ts';
import { Failure } from './components/feedback.tsx';
import { Page } from './components/layout.tsx';

export function SignIn({ error }: { error: ConnectError | undefined }): ReactNode {
  const [text, setText] = useState('');
  const isMalformed = useMalformed();
  return (
    <div className="card sign-in stack">
      <Page title="Sign in">
        <Failure error={error} />
        <Form
          className="stack"
          validationBehavior="aria"
          onSubmit={(event) => {
            event.preventDefault();
            const token = tokenIn(text);
            if (token === undefined) return setMalformed(true);
            stopBorrowing();
            setToken(token);
          }}
        >
          <TextField
            className="field"
            type="password"
            value={text}
            onChange={(value) => {
              setText(value);
              // If the message stayed until the field lost the focus, the button would move in the middle of a click.
              setMalformed(false);
            }}
            autoComplete="off"
            isRequired
            isInvalid={isMalformed}
          >
            <Label>Token</Label>
            <Input />
            <FieldError className="tinted danger">
              <span role="alert">
                The link or token is incomplete. Paste the token alone or the whole link, with no spaces.
              </span>
            </FieldError>
          </TextField>
          <Button type="submit" className="button primary">
            Sign in
          </Button>
        </Form>
        <p className="muted">
          For the controller, use a Kubernetes token, such as one from{' '}
          <code>kubectl create token ACCOUNT -n NAMESPACE</code>. For <code>ichor ui</code>, open or paste the link that
          it printed. For a lab that was started with <code>--controller</code>, <code>ichor lab status DIRECTORY</code>{' '}
          prints the link.
        </p>
      </Page>
    </div>
  );
}
