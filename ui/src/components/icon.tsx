import type { ReactNode } from 'react';

const RING = 'M10 2.5a7.5 7.5 0 1 0 0 15 7.5 7.5 0 0 0 0-15z';

const PATHS = {
  check: 'm4.5 10.5 3.5 3.5 7.5-8',
  warning: 'M10 3 2 17h16zM10 8.5V12M10 14.4v.1',
  error: `${RING}M10 6v4.5M10 13.6v.1`,
  info: `${RING}M10 9.5V14M10 6.4v.1`,
  clock: `${RING}M10 6v4l2.5 2`,
  spinner: 'M17 10a7 7 0 1 1-7-7',
  pause: 'M7 4v12M13 4v12',
  play: 'M6 4v12l10-6z',
  dash: 'M6 10h8',
  download: 'M10 3v10M6 9l4 4 4-4M4 17h12',
  copy: 'M7 7h10v10H7zM13 4V3H3v10h1',
  rotate: 'M16.5 12a6.8 6.8 0 1 1-.4-5M16.5 2.5V7H12',
  lock: 'M4.5 9h11v8h-11zM7 9V6a3 3 0 0 1 6 0v3',
  server: 'M3 3.5h14v5H3zM3 11.5h14v5H3zM6 6h.1M6 14h.1',
  theme: 'M17 12A7.5 7.5 0 1 1 8 3a6.5 6.5 0 0 0 9 9z',
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }): ReactNode {
  return (
    <svg className={`icon icon-${name}`} viewBox="0 0 20 20" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
