import { expect, it } from 'vitest';
import { generate } from '../manual/generate.ts';
import { SCENARIOS } from '../manual/scenarios.ts';
import { describeReal } from '../support/real.ts';

for (const scenario of SCENARIOS) {
  describeReal(
    scenario.page,
    { tools: scenario.tools ?? [], programs: scenario.screenshot ? ['chromium'] : [] },
    () => {
      it('the docs show the real output of their commands; run "npm run generate:output" if this fails', {
        timeout: 3_600_000,
      }, async () => {
        const { stored, fresh } = await generate(scenario);

        expect(stored).toBe(fresh);
      });
    },
  );
}
