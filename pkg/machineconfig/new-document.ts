import type { Access } from './access.ts';
import type { Edit } from './yaml/edits.ts';
import { fieldLines, type Value } from './yaml/emit.ts';

/** The documents that can replace legacy fields, in the order in which Talos writes them. */
const ORDER = ['KubeEtcdEncryptionConfig', 'KubeServiceAccountConfig'] as const;

/** A kind of document that can replace fields of the v1alpha1 document. */
export type MovableKind = (typeof ORDER)[number];

/** The YAML comment on each config document that Ichor added. It is stored on nodes, so its text must not change. */
export const MOVED_COMMENT = '# Ichor moved these values here from the v1alpha1 document.';

/** Whether an edit adds a document at the end of the text, which then has to end in a newline. */
export function isAppendedDocument({ start, text }: Edit, length: number): boolean {
  return start === length && text.startsWith('---');
}

/**
 * Adds a typed document before the first one that Talos would write after it, or else at the end. Adding several
 * documents therefore gives the same text in any order.
 */
export function addDocument({ config }: Access, kind: MovableKind, fields: Readonly<Record<string, Value>>): Edit {
  const { text, eol } = config;
  const lines = Object.entries(fields).flatMap(([key, value]) => fieldLines(key, value, { indent: 0, step: 4 }));
  const body = ['apiVersion: v1alpha1', `kind: ${kind}`, MOVED_COMMENT, ...lines, ''].join(eol);
  const later: readonly string[] = ORDER.slice(ORDER.indexOf(kind) + 1);
  const next = config.documents.find((document) => later.includes(document.kind));
  if (next === undefined) return { start: text.length, end: text.length, text: `---${eol}${body}` };
  const hasMarker = text.startsWith('---', next.start);
  return { start: next.start, end: next.start, text: hasMarker ? `---${eol}${body}` : `${body}---${eol}` };
}
