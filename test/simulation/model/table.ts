/** An open-addressing hash table of packed states in one array. It also stores the parent of each state. */
export interface StateTable {
  /** Returns the number of a state, or -1 if it is not in the table. */
  find(key: Uint32Array): number;
  /** Adds a new state, and returns its number. */
  add(key: Uint32Array, parent: number): number;
  /** The state from which this one was first reached, or -1 for the initial state. */
  parent(state: number): number;
  size(): number;
  /** All packed states in order. The array is replaced when the table grows. */
  words(): Uint32Array;
}

/** Creates a table for states of `width` words. */
export function createStateTable(width: number): StateTable {
  let capacity = 1 << 16;
  let words = new Uint32Array(capacity * width);
  let parents = new Int32Array(capacity);
  /** There are twice as many slots as states. Each holds a state's number plus 1, or 0 if it is empty. */
  let places = new Uint32Array(capacity * 2);
  let size = 0;

  /** The slot that holds a key, or the empty slot where it belongs. */
  function placeOf(key: Uint32Array, offset: number): number {
    const mask = places.length - 1;
    let place = hashOf(key, offset) & mask;
    for (;;) {
      const state = (places[place] ?? 0) - 1;
      if (state < 0 || isSame(state, key, offset)) return place;
      place = (place + 1) & mask;
    }
  }

  function isSame(state: number, key: Uint32Array, offset: number): boolean {
    for (let at = 0; at < width; at += 1) if (words[state * width + at] !== key[offset + at]) return false;
    return true;
  }

  function hashOf(key: Uint32Array, offset: number): number {
    let hash = 0x811c9dc5;
    for (let at = 0; at < width; at += 1) {
      hash = Math.imul(hash ^ (key[offset + at] ?? 0), 0x9e3779b1);
      hash ^= hash >>> 15;
    }
    hash = Math.imul(hash, 0x85ebca6b);
    return (hash ^ (hash >>> 13)) >>> 0;
  }

  function grow(): void {
    capacity *= 2;
    const more = new Uint32Array(capacity * width);
    more.set(words);
    words = more;
    const moreParents = new Int32Array(capacity);
    moreParents.set(parents);
    parents = moreParents;
    places = new Uint32Array(capacity * 2);
    for (let state = 0; state < size; state += 1) places[placeOf(words, state * width)] = state + 1;
  }

  return {
    find: (key) => (places[placeOf(key, 0)] ?? 0) - 1,
    add(key, parent) {
      if (size === capacity) grow();
      words.set(key, size * width);
      parents[size] = parent;
      size += 1;
      places[placeOf(key, 0)] = size;
      return size - 1;
    },
    parent: (state) => parents[state] ?? -1,
    size: () => size,
    words: () => words,
  };
}
