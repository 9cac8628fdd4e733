import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '..', '..');

/** A path into the manual, with an optional anchor after it or a quoted heading before it. */
const CITATION = /(?:"([^"\n]+)" in )?\b(docs\/[\w/-]+\.(?:md|yaml))(?:#([\w-]+))?/g;

function proseOf(path: string): string {
  return readFileSync(path, 'utf8').replaceAll(/^ *```[\s\S]*?^ *```/gm, '');
}

/** The anchor that GitHub gives a heading. */
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');
}

function leadsSomewhere(path: string, anchor: string | undefined): boolean {
  if (!existsSync(path)) return false;
  if (anchor === undefined) return true;
  return [...proseOf(path).matchAll(/^#+ (.+)/gm)].some(([, heading = '']) => anchorOf(heading) === anchor);
}

it('the documentation links only to files and headings that exist', () => {
  const pages = globSync(['*.md', 'docs/**/*.md', 'test/talos/README.md'], { cwd: ROOT });
  const broken = pages.flatMap((page) =>
    [...proseOf(join(ROOT, page)).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]+))?\)/g)].flatMap(
      ([link, file, anchor]) => {
        const target = file ? join(ROOT, dirname(page), file) : join(ROOT, page);
        return leadsSomewhere(target, anchor) ? [] : [`${page}: ${link}`];
      },
    ),
  );

  expect(pages).toContain('docs/README.md');
  expect(broken).toEqual([]);
});

it('messages, comments and the chart cite only pages and headings that exist', () => {
  const sources = globSync(
    ['{api,charts,cmd,internal,packaging,pkg,proto,test,ui/src}/**/*.{ts,tsx,yaml,txt,proto}', '*.ts', '.ci/*'],
    { cwd: ROOT },
  );
  const citations = sources.flatMap((source) =>
    [...readFileSync(join(ROOT, source), 'utf8').matchAll(CITATION)].map(([text, heading, page = '', anchor]) => ({
      where: `${source}: ${text}`,
      exists: leadsSomewhere(join(ROOT, page), heading === undefined ? anchor : anchorOf(heading)),
    })),
  );

  expect(citations.map(({ where }) => where)).toContainEqual(expect.stringContaining('"An expired CA"'));
  expect(citations.filter(({ exists }) => !exists)).toEqual([]);
});
