import { expect, it } from 'vitest';
import { tokenIn } from './token-text.ts';

const LINK = 'http://127.0.0.1:8080/#token=';

it.each([
  'a-b_c.D',
  ' a-b_c.D\n',
  `${LINK}a-b_c.D`,
  `Open ${LINK}a-b_c.D\n`,
  '#token=a-b_c.D',
  `${LINK}a-b_c.D.`,
  `(${LINK}a-b_c.D), `,
])('takes the token from %j', (text) => {
  expect(tokenIn(text)).toBe('a-b_c.D');
});

it.each([
  '',
  'two words',
  LINK,
  `${LINK}abc…`,
  `${LINK}abc%E2%80%A6`,
  `${LINK}abc%20def`,
  'http://127.0.0.1:8080/#tok',
])('finds no token in %j', (text) => {
  expect(tokenIn(text)).toBeUndefined();
});
