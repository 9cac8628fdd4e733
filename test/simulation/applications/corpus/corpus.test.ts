import { it } from 'vitest';
import { expectNoWorse } from './expect-no-worse.ts';
import { CORPUS } from './stored.ts';

it.each([...CORPUS.keys()])('is no worse than recorded in %s', (name) => expectNoWorse(name));
