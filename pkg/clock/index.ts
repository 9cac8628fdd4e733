// The public API of this package.
export { type Clock, createSystemClock } from './clock.ts';
