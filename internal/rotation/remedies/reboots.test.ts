import { describe, expect, it } from 'vitest';
import { anObservation, wasTold } from '../../../test/builders/rotation.ts';
import { remediesFor } from './index.ts';

const STOPPED = { talos: { etcdService: { running: false, healthy: false } }, etcdUnknown: 'not running' };
const UNHEALTHY = { talos: { etcdService: { running: true, healthy: false } }, etcdUnknown: 'timeout' };
const NO_API = { apiServer: 'refused' };

function rebootsIn(options) {
  return remediesFor({ reason: 'EtcdNotWhole', message: '' }, anObservation({ targets: ['etcd'], ...options }))
    .filter(({ action }) => action === 'reboot' || action === 'copy-secrets')
    .map(({ node }) => node);
}

describe('the advised reboots', () => {
  it.each([
    ['a member that the quorum needs', 3, { cp1: NO_API, cp3: STOPPED }, ['cp3']],
    ['a member that must be voting, although Talos cannot ask it', 3, { cp1: UNHEALTHY, cp3: STOPPED }, ['cp3']],
    ['no member of five, with the stopped one first', 5, { cp1: NO_API, cp3: STOPPED }, ['cp3', 'cp1']],
    ['no member without a quorum', 3, { cp1: UNHEALTHY, cp2: UNHEALTHY, cp3: STOPPED }, ['cp3', 'cp1', 'cp2']],
    ['no member of two, for lack of another way', 2, { cp1: NO_API }, ['cp1']],
  ])('spare %s', (_which, controlPlanes, except, expected) => {
    expect(rebootsIn({ controlPlanes, except })).toEqual(expected);
  });

  it('count the members that run on no listed node', () => {
    const members = ['cp1', 'cp2', 'cp3', 'gone'].map((name) => ({ id: name, name, learner: false }));

    expect(rebootsIn({ except: { cp1: { ...NO_API, etcd: { members } } } })).toEqual([]);
  });

  describe.each([
    ['is back on old CAs', { stands: 'Before' }, []],
    ['started with old CAs', {}, [wasTold('cp1', 'Issuing', { leftBehind: true, bootID: 'boot-1' })]],
  ])('of a working member that %s', (_state, cp1, applied) => {
    const beside = (cp3) => rebootsIn({ stage: 'Issuing', except: { cp1, cp3 }, status: { applied } });

    it('come first if it may be refusing another', () => {
      expect(beside(UNHEALTHY)[0]).toBe('cp1');
    });

    it('wait until a stopped one runs', () => {
      expect(beside(STOPPED)).toEqual(['cp3']);
    });
  });

  it('ignore the mark that an earlier release stored for a node that its abort had cured', () => {
    const applied = [wasTold('cp1', 'Accepting', { leftBehind: true, bootID: 'boot-1' })];

    expect(rebootsIn({ deleted: true, except: { cp3: UNHEALTHY }, status: { applied } })).toEqual(['cp3']);
  });
});
