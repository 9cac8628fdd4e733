import type { Outage, TrafficReport } from '../../talos/traffic.ts';

/** What the clients outside the cluster saw of one rotation. */
export interface ClientFigures extends Pick<TrafficReport, 'requests' | 'failed' | 'retried' | 'longestStallMs'> {
  readonly lostWrites: number;
  /** The outages during which no API server answered. */
  readonly allDown: Outage;
}

/** One rotation as it was seen from outside. Times are in milliseconds. */
export interface RotationFigures {
  /** From the start of the program to its end. */
  readonly wallMs: number;
  /** From the start of the program until Talos, Kubernetes and every control plane pod were healthy. */
  readonly healthyMs: number;
  readonly clients: ClientFigures;
}

/** Extracts the figures from a traffic report, without addresses and error messages. */
export function clientFigures(report: TrafficReport): ClientFigures {
  const { requests, failed, retried, longestStallMs, lostWrites, allDown } = report;
  return { requests, failed, retried, longestStallMs, lostWrites, allDown };
}
