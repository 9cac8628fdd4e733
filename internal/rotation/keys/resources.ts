import { type Cipher, type EncryptionLayout, IDENTITY, type LayoutRule } from '../../../pkg/machineconfig/index.ts';
import { KeyConflictError } from './adopt.ts';

/** Resources that cannot be encrypted: kube-apiserver does not start if its encryption config lists one. */
const FORBIDDEN =
  /^(apiserveripinfo|serviceipallocations|servicenodeportallocations|[^.]+\.(events\.k8s\.io|extensions))$/;

/** Whether one entry of an encryption rule includes everything that another entry names. */
function includes(pattern: string, other: string): boolean {
  return pattern === other || pattern === '*.*' || pattern === `*.${other.split('.').slice(1).join('.')}`;
}

/** The rule that kube-apiserver applies to a resource. */
export function ruleFor(layout: EncryptionLayout, resource: string): LayoutRule | undefined {
  return layout.find(({ resources }) => resources.some((pattern) => includes(pattern, resource)));
}

/** The ciphers that a resource is read with. */
export function ciphersFor(layout: EncryptionLayout, resource: string): readonly Cipher[] {
  return ruleFor(layout, resource)?.ciphers ?? [];
}

/** The cipher that new objects of a resource are written with. */
export function writerFor(layout: EncryptionLayout, resource: string): Cipher {
  return ciphersFor(layout, resource)[0] ?? IDENTITY;
}

/** The resources of every encryption rule that has a provider other than `identity`. */
export function keyedResources(layout: EncryptionLayout): string[] {
  return layout
    .filter(({ ciphers }) => ciphers.some(({ provider }) => provider !== 'identity'))
    .flatMap(({ resources }) => resources);
}

/** A rule, and whether the new key will encrypt its resources. */
export interface SelectedRule extends LayoutRule {
  readonly encrypts: boolean;
}

/**
 * Selects the rules that get the new key, and appends one for requested resources that no rule covers. Secrets are
 * always requested. A rule that exempts resources from encryption stays unless all of them are requested by name.
 */
export function selectRules(layout: EncryptionLayout, resources: readonly string[]): SelectedRule[] {
  const requested = [...new Set(['secrets', ...resources])];
  const forbidden = requested.find((resource) => FORBIDDEN.test(resource));
  if (forbidden !== undefined)
    throw new KeyConflictError(`Kubernetes does not allow ${forbidden} in an encryption config`);
  const encrypts = (rule: LayoutRule): boolean =>
    rule.ciphers[0]?.provider !== 'identity' || rule.resources.every((resource) => requested.includes(resource));
  for (const resource of requested) {
    const rule = ruleFor(layout, resource);
    if (rule === undefined || encrypts(rule)) continue;
    throw new KeyConflictError(
      `the rule for ${rule.resources.join(', ')} leaves ${resource} unencrypted; request all of its resources, or split it`,
    );
  }
  const uncovered = requested.filter((resource) => ruleFor(layout, resource) === undefined);
  // The entries of one rule must not overlap.
  const added = uncovered.filter(
    (resource) => !uncovered.some((other) => other !== resource && includes(other, resource)),
  );
  const rules = added.length === 0 ? layout : [...layout, { resources: added, ciphers: [IDENTITY] }];
  return rules.map((rule) => ({ ...rule, encrypts: encrypts(rule) }));
}
