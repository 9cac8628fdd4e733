import { describe, expect, it } from 'vitest';
import { PkiError } from './errors.ts';

describe('PkiError', () => {
  it.each([
    [{}, 'no certificate'],
    [{ where: 'ca.crt' }, 'ca.crt: no certificate'],
    [{ line: 3 }, 'line 3: no certificate'],
    [{ where: 'ca.crt', line: 3 }, 'ca.crt, line 3: no certificate'],
  ])('prefixes the message with the location, if there is one: %j', (details, message) => {
    expect(new PkiError('invalid-certificate', 'no certificate', details).message).toBe(message);
  });

  it('has a cause only if one was given', () => {
    const cause = new RangeError('behind it');

    expect(new PkiError('refused', 'no', { cause }).cause).toBe(cause);
    expect(new PkiError('refused', 'no')).not.toHaveProperty('cause');
  });
});
