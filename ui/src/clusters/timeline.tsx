import { timestampMs } from '@bufbuild/protobuf/wkt';
import type { ReactNode } from 'react';
import type { Material } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import { DAY_MS, date, dateTime, span } from '../format.ts';
import { targetTitle } from '../targets.ts';
import { expiryTone } from './findings.ts';

interface Axis {
  readonly now: number;
  readonly years: readonly number[];
  /** The position of a timestamp on the axis, as a percentage of the axis's width. */
  at(ms: number): number;
}

function axisOf(materials: readonly Material[], now: number): Axis {
  const times = materials
    .flatMap(({ createdAt, expiresAt }) => [createdAt, expiresAt])
    .filter((time) => time !== undefined)
    .map(timestampMs);
  const from = Math.min(now, ...times) - 300 * DAY_MS;
  const to = Math.max(now, ...times) + 300 * DAY_MS;
  const at = (ms: number): number => (100 * (ms - from)) / (to - from);
  const first = new Date(from).getUTCFullYear() + 1;
  const step = Math.ceil((to - from) / (6 * 365 * DAY_MS));
  const years = Array.from({ length: 6 }, (_, index) => first + index * step);
  // Omit a year label that is too close to today's label or to an end of the axis, where labels would overlap.
  const fits = (left: number): boolean => left > 4 && left < 96 && Math.abs(left - at(now)) > 11;
  return { now, at, years: years.filter((year) => fits(at(Date.UTC(year)))) };
}

/** The lifetime of every secret on one axis: solid up to today, pale up to the expiry. */
export function Timeline({
  materials,
  scale = materials,
  isDetailed = false,
}: {
  materials: readonly Material[];
  /** The secrets whose lifetimes the axis must cover, when several timelines share one axis. */
  scale?: readonly Material[];
  isDetailed?: boolean;
}): ReactNode {
  if (materials.length === 0) return <p className="muted">The secrets bundle has not been read yet.</p>;
  const axis = axisOf(scale, Date.now());
  return (
    <div className="timeline">
      <div className="lifetime axis" aria-hidden="true">
        <div className="track">
          <strong style={{ left: `${axis.at(axis.now)}%` }}>Today</strong>
          {axis.years.map((year) => (
            <span key={year} style={{ left: `${axis.at(Date.UTC(year))}%` }}>
              {year}
            </span>
          ))}
        </div>
      </div>
      <ul>
        {materials.map((material) => (
          <Lifetime key={material.target} material={material} axis={axis} isDetailed={isDetailed} />
        ))}
      </ul>
    </div>
  );
}

function Lifetime({ material, axis, isDetailed }: { material: Material; axis: Axis; isDetailed: boolean }): ReactNode {
  const { now, at } = axis;
  const created = material.createdAt && timestampMs(material.createdAt);
  const expires = material.expiresAt && timestampMs(material.expiresAt);
  const tone = expiryTone(material, now);
  const between = (from: number, to: number) => ({ left: `${at(from)}%`, width: `${at(to) - at(from)}%` });
  return (
    <li className={`lifetime ${tone ?? 'info'}`}>
      <span className="name">
        {targetTitle(material.target)}
        {isDetailed && material.fingerprint !== '' && (
          <code className="muted" title={material.fingerprint}>
            {material.fingerprint.slice(0, 16)}
          </code>
        )}
      </span>
      <div className="track">
        {expires !== undefined && <span className="bar remaining" style={between(created ?? now, expires)} />}
        {created !== undefined && <span className="bar" style={between(created, Math.min(now, expires ?? now))} />}
        <span className="today" style={{ left: `${at(now)}%` }} />
      </div>
      <span className="age muted" title={dateTime(material.createdAt)}>
        {created === undefined ? 'Age unknown' : `${span(now - created)} old`}
      </span>
      <span className={`expiry ${tone === undefined ? 'muted' : 'tinted'}`} title={dateTime(material.expiresAt)}>
        {expiryText(expires, now)}
        {isDetailed && expires !== undefined && <span className="date">{date(material.expiresAt)}</span>}
      </span>
    </li>
  );
}

function expiryText(expires: number | undefined, now: number): string {
  if (expires === undefined) return 'No expiry';
  return expires > now ? `${span(expires - now)} left` : 'Expired';
}
