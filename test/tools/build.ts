import { PARTS } from './parts.ts';
import { ensureTools } from './tools.ts';

// `npm run tools [-- NAME...]`: builds all programs that tests use, or the named ones. Fails if one cannot be built.
const names = process.argv.slice(2);
try {
  await ensureTools(names.length > 0 ? names : PARTS.map(({ name }) => name));
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
}
