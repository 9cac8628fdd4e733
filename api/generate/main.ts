import { mkdir, writeFile } from 'node:fs/promises';
import { generatedFiles } from './files.ts';

for (const [path, text] of generatedFiles()) {
  const file = new URL(`../../${path}`, import.meta.url);
  await mkdir(new URL('.', file), { recursive: true });
  await writeFile(file, text);
}
