import { compatibilitySuites } from '../real/compatibility/releases.ts';
import { RELEASES } from '../support/released-ichor.ts';

compatibilitySuites('nightly', RELEASES.slice(16));
