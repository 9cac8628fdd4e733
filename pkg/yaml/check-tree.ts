import { type Alias, type Document, isAlias, isCollection, isMap, isNode, isPair, isScalar, type YAMLMap } from 'yaml';
import { overLimit, YAML_LIMITS } from './limits.ts';

/** Throws the error for a problem at an offset of the text. */
export type Refuse = (problem: string, offset: number) => never;

interface Weight {
  entries: number;
  characters: number;
}

/** Refuses duplicate keys, and aliases that are unresolved, circular or expand beyond the limits. Expands nothing. */
export function checkTree(documents: readonly Document.Parsed[], refuse: Refuse): void {
  const anchors = new Map<string, Weight>();
  const total: Weight = { entries: 0, characters: 0 };
  let aliases = 0;

  function addAlias({ source }: Alias, offset: number): void {
    const weight = anchors.get(source);
    aliases += 1;
    if (weight === undefined) refuse('is not valid YAML (unresolved alias)', offset);
    if (aliases > YAML_LIMITS.aliases) refuse(overLimit(YAML_LIMITS.aliases, 'aliases'), offset);
    total.entries += weight.entries;
    total.characters += weight.characters;
    if (total.entries > YAML_LIMITS.entries || total.characters > YAML_LIMITS.bytes) {
      refuse('has aliases that expand beyond the size limit', offset);
    }
  }

  function addItems(items: readonly unknown[], offset: number): void {
    total.entries += items.length;
    if (total.entries > YAML_LIMITS.entries) refuse(overLimit(YAML_LIMITS.entries, 'keys and list items'), offset);
    for (const child of items.flatMap((item) => (isPair(item) ? [item.key, item.value] : [item]))) add(child);
  }

  function add(node: unknown): void {
    if (!isNode(node)) return;
    const [start, end] = node.range ?? [0, 0];
    const { entries, characters } = total;
    // An alias inside its own anchor is a cycle, and must not resolve to an earlier anchor of that name.
    if (node.anchor !== undefined) anchors.delete(node.anchor);
    if (isAlias(node)) addAlias(node, start);
    if (isScalar(node)) total.characters += end - start;
    if (isMap(node)) checkKeys(node, refuse);
    if (isCollection(node)) addItems(node.items, start);
    if (node.anchor !== undefined && !anchors.has(node.anchor)) {
      anchors.set(node.anchor, { entries: total.entries - entries, characters: total.characters - characters });
    }
  }

  for (const document of documents) {
    anchors.clear();
    add(document.contents);
  }
}

function checkKeys(map: YAMLMap, refuse: Refuse): void {
  const seen = new Set<unknown>();
  for (const { key } of map.items) {
    if (!isScalar(key)) continue;
    if (seen.has(key.value)) refuse('is not valid YAML (duplicate key)', key.range?.[0] ?? 0);
    seen.add(key.value);
  }
}
