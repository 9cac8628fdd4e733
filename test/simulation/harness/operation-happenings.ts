import { HANDOFF_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { swapRecord } from '../ports/foreign-records.ts';
import type { SimStore } from '../ports/store.ts';
import type { Happening } from './happenings.ts';

/** Performs the events that affect the operation or the store, rather than a node. */
export function happenToOperation(world: World<Mint>, store: SimStore, operation: string, happening: Happening): void {
  switch (happening.what) {
    case 'pause':
      setPaused(store, operation, true);
      world.clock.schedule(happening.forMs, () => setPaused(store, operation, false));
      return;
    case 'respec':
      store.edit(operation, (current) => ({
        ...current,
        metadata: { ...current.metadata, generation: current.metadata.generation + 1 },
        spec: { ...current.spec, caRotation: { targets: [...happening.targets] } },
      }));
      return;
    case 'other-operation': {
      const other = store.create('other', {});
      store.edit('other', () => ({ ...other, status: { ...other.status, phase: 'InProgress' } }));
      return;
    }
    case 'acknowledge':
      store.edit(operation, (current) => ({
        ...current,
        metadata: {
          ...current.metadata,
          annotations: { ...current.metadata.annotations, [HANDOFF_ANNOTATION]: happening.token },
        },
      }));
      return;
    case 'damage':
      damage(world, store, happening);
      return;
    case 'swap-record':
      swapRecord(world, store, happening.forMs);
      return;
    case 'begin-anew': {
      const current = store.operations.get(operation);
      if (current === undefined) return;
      store.operations.delete(operation);
      store.create(operation, current.spec);
      return;
    }
    case 'delete':
      store.edit(operation, (current) => ({
        ...current,
        metadata: { ...current.metadata, deletionTimestamp: new Date(world.clock.now()).toISOString() },
      }));
      return;
    default:
  }
}

function setPaused(store: SimStore, operation: string, paused: boolean): void {
  store.edit(operation, (current) => ({ ...current, spec: { ...current.spec, paused } }));
}

function damage(world: World<Mint>, store: SimStore, { to, forMs }: Extract<Happening, { what: 'damage' }>): void {
  // Skip this event if the store is already damaged. Undoing it later would bring the earlier damage back.
  if (store.isDamaged) return;
  const { record, document } = store;
  if (to === 'bundle') {
    store.isDamaged = true;
    store.document = document.replace({ talos: world.mint.ca('talos', 1) });
    world.clock.schedule(forMs, () => {
      store.document = document;
      store.isDamaged = false;
    });
    return;
  }
  if (record === undefined) {
    damageOtherRecord(world, store, to, forMs);
    return;
  }
  if (to === 'gone' && isBeforeStart(store)) {
    store.record = undefined;
    world.clock.schedule(forMs, () => {
      if (isBeforeStart(store)) store.record ??= record;
    });
    return;
  }
  store.isDamaged = true;
  if (to === 'gone') store.record = undefined;
  else if (to === 'cut') store.record = record.slice(0, record.length / 2);
  else store.record = record.replace(/uid-[a-z0-9-]+/, 'uid-of-another');
  world.clock.schedule(forMs, () => {
    // Keep any record that was written in the meantime.
    if (isOpen(store) && (to !== 'gone' || store.record === undefined)) store.record = record;
    store.isDamaged = false;
  });
}

/** Whether any operation is unfinished. A damaged rotation record is restored only then. */
function isOpen({ operations }: SimStore): boolean {
  return [...operations.values()].some(({ status }) => status.phase !== 'Completed');
}

/**
 * Whether every operation is still Pending. No node has a new secret then, so Ichor replaces a missing rotation record.
 */
function isBeforeStart({ operations }: SimStore): boolean {
  return operations.size > 0 && [...operations.values()].every(({ status }) => status.stage === 'Pending');
}

function damageOtherRecord(world: World, store: SimStore, to: string, forMs: number): void {
  const name = store.texts.has('joinrotation.yaml') ? 'joinrotation.yaml' : 'keyrotation.yaml';
  const record = store.texts.get(name);
  if (record === undefined) return;
  if (to === 'gone' && isBeforeStart(store)) {
    store.texts.delete(name);
    world.clock.schedule(forMs, () => {
      if (isBeforeStart(store) && !store.texts.has(name)) store.texts.set(name, record);
    });
    return;
  }
  store.isDamaged = true;
  if (to === 'gone') store.texts.delete(name);
  else store.texts.set(name, record.slice(0, record.length / 2));
  world.clock.schedule(forMs, () => {
    if (isOpen(store) && (to !== 'gone' || !store.texts.has(name))) store.texts.set(name, record);
    store.isDamaged = false;
  });
}
