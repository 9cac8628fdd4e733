import { SAMPLED, testEveryUse } from './key-type-uses.ts';

testEveryUse(SAMPLED);
