import { expect, it } from 'vitest';
import { anObservation } from '../../../test/builders/rotation.ts';
import { untestedTalosWarnings } from './hardware-warnings.ts';

const warningsFor = (version: string) =>
  untestedTalosWarnings(anObservation({ except: { w1: { talos: { version } } } }).machines);

it.each(['1.9.5', '1.14.9'])('does not warn about Talos %s', (version) => {
  expect(warningsFor(version)).toEqual([]);
});

it.each(['1.15.0-alpha.0', '2.0.0', 'dirty'])('names the node that runs Talos %s', (version) => {
  expect(warningsFor(version)).toEqual([expect.stringContaining(`newer version: w1 (${version}).`)]);
});
