import { compatibilitySuites } from '../real/compatibility/releases.ts';

compatibilitySuites('nightly');
