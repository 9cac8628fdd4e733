import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { someNames } from '../names.ts';
import { type Note, notes } from '../notes.ts';

/** The cluster's Secrets that hold a secret that a rotation replaces, or a credential from it. */
export interface SecretCopies {
  /** Each as `namespace/name`. */
  readonly names: readonly string[];
  /** Those of them that hold a credential, and not only a bundle or a control plane's config. Default: all. */
  readonly credentials?: readonly string[];
  /** False if some Secrets were not read. */
  readonly isComplete: boolean;
}

/** Carries the plan's result to the summary. A later search would no longer know the old secrets. */
const ANNOTATION = 'ichor.maesh.dev/stale-secrets';
/** The same for the hand-off, if its list is shorter. */
const CREDENTIALS_ANNOTATION = 'ichor.maesh.dev/stale-credentials';
const LISTED = 20;

export function copyNotes({ names, isComplete }: SecretCopies): Note[] {
  return [
    ...notes(
      'check',
      names.length > 0 &&
        `These Secrets hold a secret that is being replaced, or a credential from it. Ichor does not update them: ${someNames(names, LISTED)}.`,
      !isComplete &&
        'Ichor could not search every Secret for copies of machine configs, talosconfigs, kubeconfigs and CAs. Check any that you keep there.',
    ),
    ...notes('background', names.length > LISTED && `The other Secrets to update: ${names.slice(LISTED).join(', ')}.`),
  ];
}

export function copyAnnotations(copies: SecretCopies | undefined): Record<string, string> {
  if (copies === undefined || copies.names.length === 0) return {};
  const rest = copies.isComplete ? '' : ', and any that the plan could not search';
  const listOf = (names: readonly string[]): string => (names.length > 0 ? someNames(names, LISTED) + rest : '');
  const { names, credentials = names } = copies;
  return {
    [ANNOTATION]: listOf(names),
    ...(credentials.length < names.length && { [CREDENTIALS_ANNOTATION]: listOf(credentials) }),
  };
}

/** The Secrets in which the operation's plan found a credential, as a list for a sentence. */
export function plannedCredentials({ metadata: { annotations } }: TalosOperation): string | undefined {
  return listIn(annotations[CREDENTIALS_ANNOTATION] ?? annotations[ANNOTATION]);
}

/** Anyone who can edit the operation can set an annotation, so keep only what a list of names needs. */
function listIn(annotation: string | undefined): string | undefined {
  return annotation?.replaceAll(/[^a-z0-9./, -]/g, '') || undefined;
}

/** The closing step for those Secrets. */
export function copyStep(operation: TalosOperation): string | undefined {
  const names = listIn(operation.metadata.annotations[ANNOTATION]);
  return names
    ? `Update these Secrets at their source. They held a replaced secret or credential: ${names}.`
    : undefined;
}
