import { create } from '@bufbuild/protobuf';
import { inBrowser } from '../../api/v1alpha1/index.ts';
import { shellQuote } from '../../pkg/files/index.ts';
import { type NextStep, NextStepSchema } from '../../proto/generated/ichor/v1/operation_pb.ts';
import type { FleetCluster, Selection } from '../operations/fleet/fleet.ts';
import type { OwnerStep } from '../rotation/owner-steps/step.ts';
import { shownName } from '../rotation/workloads/names.ts';

/** The words after `ichor` of a command for one cluster. */
export function commandWords(command: string, selection: Selection): string {
  return [command, ...selection(command).map(shellQuote)].join(' ');
}

/** The name of a command that works on an existing cluster, and the rest of its sentence up to the next command. */
const MENTION =
  /\bichor ((?:cluster (?!import|register)|operation |config |etcd (?:backup )?)[a-z-]+)((?:(?!\.\s|\b(?:ichor|talosctl) ).)*)/g;

/** Makes the commands in a sentence select the cluster, because a browser has no working directory to imply it. */
export function withSelection(text: string, selection: Selection): string {
  return text.replaceAll(MENTION, (whole, command: string, rest: string) =>
    / (--dir|-n) /.test(rest) ? whole : `ichor ${commandWords(command, () => selection(command + rest))}${rest}`,
  );
}

/** The cluster whose page shows a text. Only the controller's clusters have a namespace. */
export type Page = Pick<FleetCluster, 'namespace' | 'selection'>;

/** Advice or a message as a cluster's pages show it. */
export function pageText(text: string, { namespace, selection }: Page): string {
  return withSelection(inBrowser(text, namespace !== ''), selection);
}

/** Converts an owner's step to its API message. */
export function stepMessage({ text, command, workloads, topic }: OwnerStep, page: Page): NextStep {
  return create(NextStepSchema, {
    text: pageText(text, page),
    command: command ? commandWords(command, page.selection) : '',
    workloads: workloads?.items.map(({ owner }) => shownName(owner)) ?? [],
    workloadCount: workloads?.total ?? 0,
    topic: topic ?? '',
  });
}
