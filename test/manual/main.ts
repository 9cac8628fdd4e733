// npm run generate:output -- [PAGE...]   follows the guides on labs, and updates the output that they show
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ensureTools } from '../tools/tools.ts';
import { generate } from './generate.ts';
import { SCENARIOS } from './scenarios.ts';
import { ROOT } from './terminal.ts';

const words = process.argv.slice(2);
const chosen = SCENARIOS.filter(({ page }) => words.length === 0 || words.some((word) => page.includes(word)));
if (chosen.length === 0) throw new Error(`choose from ${SCENARIOS.map(({ page }) => page).join(', ')}`);

const tools = chosen.flatMap((scenario) => scenario.tools ?? []);
await ensureTools(tools);

// Generate all pages concurrently, because their labs spend most of the time waiting.
await Promise.all(
  chosen.map(async (scenario) => {
    try {
      const { stored, fresh, png } = await generate(scenario);
      if (fresh !== stored) await writeFile(join(ROOT, scenario.page), fresh);
      if (scenario.screenshot && png) await writeFile(join(ROOT, scenario.screenshot), png);
      console.log(`${scenario.page}: ${fresh === stored ? 'up to date' : 'updated'}`);
    } catch (error) {
      console.error(error);
      process.exitCode = 1;
    }
  }),
);
