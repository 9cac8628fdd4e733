import { expect, it } from 'vitest';
import { aMachine } from '../../../test/builders/machine.ts';
import { withPreviousKeyAdvice } from './previous-key.ts';

it('says to keep the previous bundle only if an API server cannot list the Secrets', () => {
  const advice = (apiServer: string) => withPreviousKeyAdvice('Reboot.', [aMachine({ name: 'cp1', apiServer })]);

  expect(advice('failing: informer-sync')).toMatch(
    /previous encryption key.*cp1.*Keep the previous bundle.* Reboot\.$/,
  );
  expect(advice('failing: etcd')).toBe('Reboot.');
});
