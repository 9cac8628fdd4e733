import type { Step } from '../model.ts';
import { after } from './after.ts';
import { aggregator } from './aggregator.ts';
import { all } from './all.ts';
import { before } from './before.ts';
import { etcd, etcdAfter } from './etcd.ts';
import { handOff } from './hand-off.ts';
import { interrupted } from './interrupted.ts';
import { machineOff } from './machine-off.ts';

/**
 * All steps of `ichor cluster verify`, ordered so that one cluster can run them all. Those most likely to fail on real
 * hardware come first, and the cleanup is last.
 */
export const STEPS: readonly Step[] = [
  before,
  etcd,
  etcdAfter,
  aggregator,
  interrupted,
  handOff,
  machineOff,
  all,
  after,
];
