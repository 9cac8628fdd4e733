import { expect, it } from 'vitest';
import { withProxyAdvice } from './proxy-advice.ts';

const NOTE = ' (using the proxy http://bastion:3128 from HTTPS_PROXY)';
const [REFUSED, UNCLEAR] = [403, 502].map(
  (status) => `proxy bastion:3128 did not connect to cp1:50000: HTTP ${status}${NOTE}`,
);
const INVALID = 'invalid proxy URL (using the invalid proxy URL from HTTPS_PROXY)';

it.each([
  [REFUSED, REFUSED, REFUSED],
  [UNCLEAR, UNCLEAR, UNCLEAR],
  [INVALID, INVALID, INVALID],
  [UNCLEAR, REFUSED, REFUSED],
  [REFUSED, UNCLEAR, REFUSED],
])('names a proxy once in advice that has it already: %s, then %s', (stored, seen, shown) => {
  for (const advice of ['Power on cp1.', 'Do one of these:\n1. Power on cp1.'])
    expect(withProxyAdvice(withProxyAdvice(advice, stored), seen)).toBe(withProxyAdvice(advice, shown));
});
