import { isDeepStrictEqual } from 'node:util';
import type { YAMLSeq } from 'yaml';
import { type Access, accessOf } from './access.ts';
import {
  type Cipher,
  type EncryptionLayout,
  IDENTITY,
  layoutDigest,
  layoutFrom,
  layoutValues,
  providerValues,
} from './encryption-layout.ts';
import { LEGACY_KEYS, readEncryption } from './encryption-rules.ts';
import { MachineConfigError } from './error.ts';
import { addDocument } from './new-document.ts';
import { refuseProblems } from './problems.ts';
import { returnFields } from './return-fields.ts';
import { clusterOf } from './role.ts';
import { applyEdits, type Edit } from './yaml/edits.ts';
import { fieldLines, type Value } from './yaml/emit.ts';
import { documentOf } from './yaml/parse.ts';

const KIND = 'KubeEtcdEncryptionConfig';

/**
 * Reads the encryption-at-rest rules that Talos derives from a control plane's config.
 *
 * @throws {MachineConfigError} for a config that kube-apiserver could not use.
 */
export function readLayout(config: string, where: string): EncryptionLayout {
  return layoutOf(accessOf(config, where), where);
}

function layoutOf(access: Access, where: string): EncryptionLayout {
  const encryption = readEncryption(access);
  if (encryption?.shape === 'typed') return layoutFrom(rulesOf(access)?.toJSON(), where);
  const providers = encryption?.rules[0]?.providers ?? [];
  const keys = providers.flatMap((provider): Cipher[] => provider.keys.map(({ key }) => key));
  return [{ resources: ['secrets'], ciphers: [...keys, IDENTITY] }];
}

function rulesOf({ config, fields }: Access): YAMLSeq | undefined {
  const document = documentOf(config, KIND);
  const body = document && fields.map(document.map, 'config', `${KIND}.config`);
  return body && fields.list(body, 'resources', `${KIND}.config.resources`);
}

/**
 * Sets the encryption rules in a control plane's config to `layout`, for Talos 1.14 or later. Only the provider entries
 * that differ are rewritten. Rules can be added or removed at the end, and the others must keep their resources. Keys
 * that came from v1alpha1 fields move back whenever those fields can express the rules.
 *
 * @throws {MachineConfigError} if the result would not have exactly these rules.
 */
export function renderLayout(config: string, layout: EncryptionLayout, where: string): string {
  let access = accessOf(config, where);
  const isRendered = (): boolean => layoutDigest(layoutOf(access, where)) === layoutDigest(layout);
  if (isRendered()) return config;
  if (!config.endsWith('\n')) access = accessOf(config + access.config.eol, where);
  // One kind of edit at a time, because neighbouring edits of a list can overlap.
  for (const editsOf of [moveLegacyFields, resizeRules, resizeProviders, replaceProviders]) {
    const edits = editsOf(access, layout);
    if (edits.length > 0) access = accessOf(applyEdits(access.config.text, edits), where, access.known);
  }
  access = returnFields(access, KIND);
  refuseProblems(access);
  if (isRendered()) return access.config.text;
  throw new MachineConfigError('foreign-edit', 'the encryption rules are not those of this rotation', {
    where,
    field: KIND,
  });
}

function moveLegacyFields(access: Access, layout: EncryptionLayout): Edit[] {
  const cluster = clusterOf(access);
  if (documentOf(access.config, KIND) !== undefined || cluster === undefined) return [];
  return [
    ...LEGACY_KEYS.flatMap(({ field }) => access.changes.removeField(cluster, field)),
    addDocument(access, KIND, { config: { resources: layoutValues(layout) } }),
  ];
}

function resizeRules(access: Access, layout: EncryptionLayout): Edit[] {
  const rules = rulesOf(access);
  return rules === undefined ? [] : resize(access, rules, layoutValues(layout));
}

function resizeProviders(access: Access, layout: EncryptionLayout): Edit[] {
  return providerLists(access, layout).flatMap(({ list, wanted }) => resize(access, list, wanted));
}

function replaceProviders(access: Access, layout: EncryptionLayout): Edit[] {
  return providerLists(access, layout).flatMap(({ list, wanted }) => {
    const present = list.toJSON();
    return wanted.flatMap((value, index) =>
      isDeepStrictEqual(present[index], value) ? [] : access.changes.replaceItem(list, index, value),
    );
  });
}

function providerLists(access: Access, layout: EncryptionLayout): { list: YAMLSeq; wanted: Value[] }[] {
  return layout.flatMap(({ ciphers }, index) => {
    const list = readEncryption(access)?.rules[index]?.list;
    return list === undefined ? [] : [{ list, wanted: providerValues(ciphers) }];
  });
}

function resize({ changes }: Access, list: YAMLSeq, wanted: readonly Value[]): Edit[] {
  const { length } = list.items;
  if (length === wanted.length) return [];
  if (length < wanted.length) return changes.addItems(list, length, wanted.slice(length));
  return changes.removeItems(list, new Set([...list.items.keys()].slice(wanted.length)));
}

/**
 * A patch for `talosctl gen config --config-patch-control-plane` that sets these encryption rules. It contains the keys
 * in plain text.
 */
export function layoutPatch(layout: EncryptionLayout): string {
  const config = fieldLines('config', { resources: layoutValues(layout) }, { indent: 0, step: 4 });
  const head = ['apiVersion: v1alpha1', `kind: ${KIND}`];
  // Delete the generated document first. Otherwise Talos appends these rules to the generated rule, whose key would
  // still encrypt new writes.
  return [...head, '$patch: delete', '---', ...head, ...config, ''].join('\n');
}
