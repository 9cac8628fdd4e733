import type { Mint } from '../../../internal/simulator/mint.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { parseRotationRecord, type RotationRecord, writeRotationRecord } from '../../../pkg/bundle/index.ts';
import type { SimStore } from './store.ts';

/** Someone replaces the new Talos CA in the record with another valid one, and updates the checksum. */
export function swapRecord(world: World<Mint>, store: SimStore, forMs: number): void {
  if (store.record === undefined || store.isDamaged) return;
  const ours = parseRotationRecord(store.record, 'rotation.yaml', store.document.bundle);
  putRecord(world, store, { ...ours, targets: { ...ours.targets, talos: world.mint.ca('talos', STRANGER) } }, forMs);
}

/** Puts another cluster's rotation record in the place where Ichor will write its own. */
export function plantRecord(world: World<Mint>, store: SimStore, forMs: number): void {
  const targets = { talos: world.mint.ca('talos', STRANGER) };
  const replaces = { talos: world.mint.ca('talos', STRANGER + 1).certificate.fingerprint };
  putRecord(world, store, { version: 1, operation: 'uid-of-another', targets, replaces }, forMs);
}

/** The index of a pre-generated set of CAs that is neither the cluster's old set (0) nor its new set (1). */
const STRANGER = 2;

function putRecord(world: World, store: SimStore, record: RotationRecord, forMs: number): void {
  const before = store.record;
  store.record = writeRotationRecord(record);
  store.isDamaged = true;
  world.clock.schedule(forMs, () => {
    store.record = before;
    store.isDamaged = false;
  });
}
