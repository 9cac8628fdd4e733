import { compatibilitySuites } from '../real/compatibility/releases.ts';
import { RELEASES } from '../support/released-ichor.ts';

// The files beside this one have the other releases, because one file would exceed the nightly time limit.
compatibilitySuites('nightly', RELEASES.slice(7, 10));
