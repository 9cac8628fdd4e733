import { KEY_ALGORITHMS } from '../../../pkg/pki/index.ts';
import { SAMPLED, testEveryUse } from '../../lab/key-type-uses.ts';

testEveryUse(KEY_ALGORITHMS.filter((algorithm) => !SAMPLED.includes(algorithm)));
