import { describe, expect, it } from 'vitest';
import { anObservation, type ObservationOptions } from '../../../test/builders/rotation.ts';
import { aCertificate, NEW, OLD } from '../../../test/builders/rotation-material.ts';
import { remediesFor } from './index.ts';

function adviceOn(reason: 'ProvingMachine' | 'NodeNotReady' | 'EtcdNotWhole', options: ObservationOptions) {
  const remedies = remediesFor({ reason, message: '' }, anObservation({ stage: 'Issuing', ...options }));
  return { remedies, text: remedies.map(({ description }) => description).join('\n') };
}

describe('the advice for a control plane whose apid stays on the old Talos CA', () => {
  const stuck = {
    stands: 'Accepting',
    except: { cp1: { stands: 'Issuing', pki: { apidIssuer: OLD.talos } } },
  } as const;

  it.each(['ProvingMachine', 'EtcdNotWhole'] as const)('offers the abort, and no reboot, under %s', (reason) => {
    const { remedies, text } = adviceOn(reason, { ...stuck, targets: ['talos'] });

    expect(text).not.toMatch(/reboot/i);
    expect(remedies[0].description).toMatch(/logs controller-runtime.*within a day.*Abort the operation/);
    expect(remedies.at(-1)?.intent?.kind).toBe('abort');
  });

  it('says to pause and to restore machine.ca past the point of no return', () => {
    const { text } = adviceOn('ProvingMachine', { ...stuck, targets: ['talos', 'kubernetes'] });

    expect(text).not.toMatch(/reboot|abort/i);
    expect(text).toMatch(/ichor operation pause.*machine\.ca\.key/);
  });
});

describe('the advice for a worker that is not Ready', () => {
  const retyped = {
    material: { talos: { old: aCertificate(OLD.talos), new: aCertificate(NEW.talos, { algorithm: 'ecdsa-p384' }) } },
  };
  const worker = (stands: 'Accepting' | 'Issuing') => ({ w1: { stands, node: { ready: false } } });

  it.each<[string, boolean, ObservationOptions]>([
    ['lacks a Talos CA of another key family', false, { store: retyped, except: worker('Accepting') }],
    ['has that CA', true, { store: retyped, except: worker('Issuing') }],
    ['lacks a Talos CA of the same family', true, { except: worker('Accepting') }],
    ['is rolled back', true, { store: retyped, deleted: true, stands: 'Accepting', except: worker('Accepting') }],
    [
      'is not rolled back yet',
      false,
      { store: retyped, deleted: true, stands: 'Accepting', except: worker('Issuing') },
    ],
  ])('and %s includes a reboot: %s', (_how, expected, options) => {
    const { remedies } = adviceOn('NodeNotReady', { targets: ['talos'], ...options });

    expect(remedies.some(({ action, node }) => action === 'reboot' && node === 'w1')).toBe(expected);
  });
});
