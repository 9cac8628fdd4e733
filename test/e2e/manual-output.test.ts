import { expect, it } from 'vitest';
import { generate } from '../manual/generate.ts';
import { SCENARIOS } from '../manual/scenarios.ts';

it.each(SCENARIOS)(
  '$page shows what its commands print; run "npm run generate:output" if this fails',
  { timeout: 3_600_000 },
  async (scenario) => {
    const { stored, fresh } = await generate(scenario);

    expect(stored).toBe(fresh);
  },
);
