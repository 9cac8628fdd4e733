import { create } from '@bufbuild/protobuf';
import { shellQuote } from '../../pkg/files/index.ts';
import { type NextStep, NextStepSchema } from '../../proto/generated/ichor/v1/operation_pb.ts';
import type { Selection } from '../operations/fleet/fleet.ts';
import type { OwnerStep } from '../rotation/owner-steps/step.ts';
import { shownName } from '../rotation/workloads/names.ts';

/** The words after `ichor` of a command for one cluster. */
export function commandWords(command: string, selection: Selection): string {
  return [command, ...selection(command).map(shellQuote)].join(' ');
}

/** The name of a command that works on an existing cluster, and the rest of its sentence up to the next command. */
const MENTION =
  /\bichor ((?:cluster (?!import|register)|operation |config |etcd (?:backup )?)[a-z-]+)((?:(?!\.\s|\bichor ).)*)/g;

/** Makes the commands in a sentence select the cluster, because a browser has no working directory to imply it. */
export function withSelection(text: string, selection: Selection): string {
  return text.replaceAll(MENTION, (whole, command: string, rest: string) =>
    / (--dir|-n) /.test(rest) ? whole : `ichor ${commandWords(command, () => selection(command + rest))}${rest}`,
  );
}

/** Drops the sentences that say to pass a flag to the command that was just run, because a browser has run none. */
export function withoutBareFlags(text: string, hasController: boolean): string {
  const kept = text
    .split(/(?<=\.) /)
    .map((sentence) => sentence.replace(/^(.*)\bpass --[\w-]+, or with the controller /, hasController ? '$1' : '$&'))
    .filter((sentence) => !/ --[a-z]/.test(sentence) || /\b(ichor|kubectl|talosctl) /.test(sentence));
  return kept.join(' ') || text;
}

/** Rewords the advice of a refusal for a browser, which takes no flags and has run no command. */
export function forBrowser(advice: string, hasController: boolean): string {
  return advice
    .replaceAll(
      /\bpass (--[\w-]+), or with the controller (.*?)(?=\.\s|\.$)/g,
      hasController ? '$2' : 'restart ichor ui with $1',
    )
    .replaceAll(/(?:Repeat the command with|For that, use) (?=--)/g, 'For that, use the CLI with ');
}

/** Converts an owner's step to its API message. */
export function stepMessage({ text, command, workloads, topic }: OwnerStep, selection: Selection): NextStep {
  return create(NextStepSchema, {
    text: withSelection(text, selection),
    command: command ? commandWords(command, selection) : '',
    workloads: workloads?.items.map(({ owner }) => shownName(owner)) ?? [],
    workloadCount: workloads?.total ?? 0,
    topic: topic ?? '',
  });
}
