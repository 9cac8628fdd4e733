import { execFileSync } from 'node:child_process';
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runDemo } from '../../internal/demo/demo.ts';
import { demoSummary } from '../../internal/demo/summary.ts';
import { runUiDemo } from '../../internal/demo/ui-demo.ts';
import { LabError } from '../../internal/lab/index.ts';

// `npm run demo`: see docs/reference/lab.md.
const leaving = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => leaving.abort());
const say = (line: string): void => {
  process.stdout.write(`${line}\n`);
};
// The demo starts ichor five times from source. With a shared cache, only the first start compiles it.
process.env.NODE_COMPILE_CACHE ??= enableCompileCache().directory ?? '';

try {
  const options = {
    program: [process.execPath, join(fileURLToPath(import.meta.url), '..', '..', 'ichor', 'main.ts')],
    keys: process.argv.includes('--keys'),
    controlPlanes: 3,
    workers: 1,
    bootSeconds: 0.5,
    say,
    signal: leaving.signal,
  };
  if (process.argv.includes('--ui')) {
    execFileSync(process.execPath, [join(import.meta.dirname, '..', '..', 'ui', 'build.ts')], { stdio: 'inherit' });
    await runUiDemo(options);
  } else {
    const result = await runDemo(options);
    say(`\n${demoSummary(result)}`);
    process.exitCode = result.isWhole ? 0 : 1;
  }
} catch (error) {
  if (!(error instanceof LabError)) throw error;
  process.stderr.write(`error: ${error.message}\n${error.advice ?? ''}\n`);
  process.exitCode = 1;
}
