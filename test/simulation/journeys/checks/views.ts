import type { Check } from './facts.ts';

/** The conditions and the UI report a problem exactly when `cluster status --check` does. */
export function viewsAgree(): Check {
  return {
    name: 'views-agree',
    finished({ views = {}, code, output }) {
      for (const [view, problems] of Object.entries(views)) {
        if (code === 0 && problems.length > 0) return `the status is clean, but not ${view}: ${problems.join('; ')}`;
        if (code === 11 && problems.length === 0)
          return `no problem shows in ${view}, but the status says: ${/^Check failed: (.*)/m.exec(output)?.[1]}`;
      }
      return undefined;
    },
  };
}
