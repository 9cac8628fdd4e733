import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { SMALL_HEAP_FLAGS } from '../../../internal/cli/small-heap.ts';

// Usage: node test/bench/scale/main.ts [NODES[:BATCH_SIZE]]... Each run has its own process, with the CLI's heap flags.
const given = process.argv.slice(2);
for (const run of given.length > 0 ? given : ['50', '500']) {
  const script = join(import.meta.dirname, 'rotate.ts');
  execFileSync(process.execPath, [...SMALL_HEAP_FLAGS, script, ...run.split(':')], { stdio: 'inherit' });
}
