import { create } from '@bufbuild/protobuf';
import { shellQuote } from '../../pkg/files/index.ts';
import { type NextStep, NextStepSchema } from '../../proto/generated/ichor/v1/operation_pb.ts';
import type { OwnerStep } from '../rotation/owner-steps/step.ts';
import { shownName } from '../rotation/workloads/names.ts';

/** The words after `ichor` of a command for one cluster. */
export function commandWords(command: string, selection: readonly string[]): string {
  return [command, ...selection.map(shellQuote)].join(' ');
}

/** Converts an owner's step to its API message. `selection` holds the options that select the cluster. */
export function stepMessage({ text, command, workloads, topic }: OwnerStep, selection: readonly string[]): NextStep {
  return create(NextStepSchema, {
    text,
    command: command ? commandWords(command, selection) : '',
    workloads: workloads?.items.map(({ owner }) => shownName(owner)) ?? [],
    workloadCount: workloads?.total ?? 0,
    topic: topic ?? '',
  });
}
