import type { ConnectError } from '@connectrpc/connect';
import { type ReactNode, useState } from 'react';
import { Button, FieldError, Form, Input, Label, TextField } from 'react-aria-components';
import { setToken } from './api/token.ts';
import { Failure } from './components/feedback.tsx';
import { Page } from './components/layout.tsx';

export function SignIn({ error }: { error?: ConnectError }): ReactNode {
  const [text, setText] = useState('');
  return (
    <div className="card sign-in stack">
      <Page title="Sign in">
        <Failure error={error} />
        <Form
          className="stack"
          onSubmit={(event) => {
            event.preventDefault();
            setToken(text.trim());
          }}
        >
          <TextField
            className="field"
            type="password"
            value={text}
            onChange={setText}
            autoComplete="off"
            isRequired
            validate={(value) => (/^[!-~]+$/.test(value.trim()) ? null : 'Paste the token alone, with no spaces.')}
          >
            <Label>Token</Label>
            <Input />
            <FieldError className="tinted danger" />
          </TextField>
          <Button type="submit" className="button primary">
            Sign in
          </Button>
        </Form>
        <p className="muted">
          For the controller, use a Kubernetes token, such as one from{' '}
          <code>kubectl create token ACCOUNT -n NAMESPACE</code>. For <code>ichor ui</code>, open the link that it
          printed. For a lab, <code>ichor lab status DIRECTORY</code> prints the link.
        </p>
      </Page>
    </div>
  );
}
