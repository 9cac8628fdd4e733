import { compatibilitySuites } from './releases.ts';

compatibilitySuites('real');
