import type { RetiredNode, RetireRequest, TalosOperation } from '../../../api/v1alpha1/index.ts';

type Operation = Pick<TalosOperation, 'spec' | 'status'>;

/** The control planes that the user has declared lost, in either field of the spec. */
export function retireRequests({ spec, status }: Operation): readonly RetireRequest[] {
  const requests = spec.retiredNodes ?? [];
  const others = spec.keyRotation?.retiredNodes?.filter((name) => !requests.some((each) => each.name === name)) ?? [];
  const startedAs = (name: string): string | undefined =>
    status.keyRotation?.members?.find((member) => member.name === name)?.memberID || undefined;
  return [...requests, ...others.map((name) => ({ name, memberID: startedAs(name) }))];
}

/**
 * Whether a control plane was already retired as requested. Each request runs once, so a replacement with the same name
 * is not removed.
 */
export function isFulfilled({ status }: Operation, { name, memberID }: RetireRequest): boolean {
  const retired = status.caRotation.retiredNodes ?? [];
  return retired.some((each) => each.name === name && (memberID === undefined || each.memberID === memberID));
}

/** The requests that are still to be carried out. */
export function pendingRetirements(operation: Operation): RetireRequest[] {
  return retireRequests(operation).filter((request) => !isFulfilled(operation, request));
}

/** The vacancy that the last retired control plane left, and whether the user wants it filled. */
export interface Vacancy {
  readonly retired: RetiredNode;
  /** Absent if the request was withdrawn. */
  readonly choice: 'replace' | 'finish' | undefined;
}

/** The vacancy among this many control planes; `undefined` if none was retired, or another one has joined since. */
export function vacancyOf(operation: Operation, controlPlanes: number): Vacancy | undefined {
  const retired = operation.status.caRotation.retiredNodes?.at(-1);
  if (retired === undefined || controlPlanes > retired.remaining) return undefined;
  const request = retireRequests(operation).find(({ name }) => name === retired.name);
  return { retired, choice: request && (request.replace ? 'replace' : 'finish') };
}
