import { expect, it } from 'vitest';
import { anObservation } from '../../../test/builders/rotation.ts';
import { newerTalosWarnings } from './warnings.ts';

const warningsFor = (node, version, targets) =>
  newerTalosWarnings(anObservation({ targets, except: { [node]: { talos: { version } } } }));

it.each(['1.9.5', '1.14.9', '1.15.0'])(
  'the plan has no untested-version warning for the supported Talos %s',
  (version) => {
    expect(warningsFor('cp1', version, ['talos', 'etcd'])).toEqual([]);
  },
);

it.each(['1.16.0-alpha.0', '2.0.0', 'dirty'])(
  'on an unknown Talos version (%s), the plan warns which targets are rotated on untested assumptions',
  (version) => {
    const [warning, ...others] = warningsFor('w1', version, ['talos', 'etcd']);

    expect(warning).toContain(`newer version: w1 (${version}).`);
    expect(warning).toMatch(/rest on assumptions\. talos: [^;]*$/);
    expect(others).toEqual([]);
  },
);
