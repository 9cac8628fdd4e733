import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '..', '..');

function proseOf(path: string): string {
  return readFileSync(path, 'utf8').replaceAll(/^ *```[\s\S]*?^ *```/gm, '');
}

/** The anchors that GitHub gives the headings of a page. */
function anchorsOf(path: string): string[] {
  return [...proseOf(path).matchAll(/^#+ (.+)/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

it('the documentation links only to files and headings that exist', () => {
  const pages = globSync(['*.md', 'docs/**/*.md', 'test/talos/README.md'], { cwd: ROOT });
  const broken = pages.flatMap((page) =>
    [...proseOf(join(ROOT, page)).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]+))?\)/g)].flatMap(
      ([link, file, anchor]) => {
        const target = file ? join(ROOT, dirname(page), file) : join(ROOT, page);
        const exists = existsSync(target) && (anchor === undefined || anchorsOf(target).includes(anchor));
        return exists ? [] : [`${page}: ${link}`];
      },
    ),
  );

  expect(pages).toContain('docs/README.md');
  expect(broken).toEqual([]);
});
