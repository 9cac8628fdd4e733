import { type ReactNode, use } from 'react';
import { SessionStore } from '../api/connection.ts';

export const NO_ANSWER = 'Ichor is not answering';

/** What it means for a rotation that the server does not answer, and what to do. */
export function NoAnswerAdvice(): ReactNode {
  const store = use(SessionStore);
  if (store === 'kubernetes')
    return <p>Rotations continue as long as the controller runs. Check the controller, and any port-forward to it.</p>;
  return (
    <p>
      If <code>ichor ui</code> has stopped, its rotation has stopped too. Start <code>ichor ui</code> again, and open
      the new link to continue.
      {store === undefined && ' If you use the controller, check it and any port-forward to it.'}
    </p>
  );
}
