import type { KubeObject } from '../../../pkg/kube/index.ts';
import type { ApiReply } from './request.ts';
import { invalid, type Resource } from './resource.ts';

const PREFIX = /^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/;
const NAME = /^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$/;
const MAX_PREFIX = 253;
const MAX_NAME = 63;

/**
 * Validates labels as Kubernetes does, with shorter messages. Returns the error reply, or undefined if they are valid.
 */
export function wrongLabels(resource: Resource, { metadata }: KubeObject): ApiReply | undefined {
  const labels = Object.entries(metadata.labels ?? {});
  const key = labels.find(([each]) => !isKey(each))?.[0];
  if (key !== undefined) return refusal(`${JSON.stringify(key)}: a qualified name was expected`);
  const value = labels.find(([, each]) => each !== '' && !isName(each))?.[1];
  if (value !== undefined) return refusal(`${JSON.stringify(value)}: a valid label was expected`);
  return undefined;

  function refusal(why: string): ApiReply {
    return invalid(resource, metadata.name ?? '', 'metadata.labels', `Invalid value: ${why}`);
  }
}

function isKey(key: string): boolean {
  const at = key.indexOf('/');
  const prefix = key.slice(0, Math.max(0, at));
  const isPrefixed = at >= 0;
  return isName(key.slice(at + 1)) && (!isPrefixed || (PREFIX.test(prefix) && prefix.length <= MAX_PREFIX));
}

function isName(name: string): boolean {
  return NAME.test(name) && name.length <= MAX_NAME;
}
