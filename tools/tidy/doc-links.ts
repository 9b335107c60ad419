/** Rules on where documents lead: every link and every path of a page has to exist. */
import { posix } from 'node:path';
import { isGenerated, type Finding, type SourceFile } from './repository.ts';

const link = /(?<!!)\[[^\]]*\]\((?<target>[^)\s]+)\)/g;
/** A page that a comment, a message or a package's README names by its path from the root. */
const page = /(?<![\w./-])docs\/[\w./-]*\w/g;

/**
 * Pages that some comments still name by an old path. Correct those comments, then remove the
 * entry: docs/internals has all four, and what testing.md said of simulations is in simulator.md.
 */
const movedPages = new Set(
  ['testing', 'invariants', 'data-format', 'direct-connections'].map((name) => `docs/${name}.md`),
);

/** A file or a folder of the repository that a page names in code. */
const place = /(?<=`)(?:packages|tests|tools|benchmarks|examples|proto)\/[\w./-]*\w(?=\/?`)/g;

/** GitHub's anchor for a heading with this text. */
export function slugOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replace(/\s/g, '-');
}

/** The anchors of a page, as GitHub makes them of its headings. */
export function anchorsOf(text: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const [, heading = ''] of withoutCode(text).matchAll(/^#{1,6} +(.+?) *$/gm)) {
    const slug = slugOf(heading.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1'));
    let anchor = slug;
    for (let again = 1; anchors.has(anchor); again++) anchor = `${slug}-${again}`;
    anchors.add(anchor);
  }
  return anchors;
}

/** @param exists - Whether there is a file or a folder of this path, from the root. */
export function brokenLinks(files: readonly SourceFile[], exists: (path: string) => boolean): Finding[] {
  const texts = new Map(files.map(({ path, text }) => [path, text]));
  const reaches = (from: string, target: string): boolean => {
    const [path = '', anchor] = target.split('#');
    const full = path === '' ? from : posix.join(posix.dirname(from), path);
    if (!exists(full)) return false;
    return anchor === undefined || !full.endsWith('.md') || anchorsOf(texts.get(full) ?? '').has(anchor);
  };
  return files.flatMap((file) => {
    if (isGenerated(file.path) || file.path.startsWith('tools/tidy/')) return [];
    const links = file.path.endsWith('.md')
      ? [...withoutCode(file.text).matchAll(link)]
          .map((match) => ({ target: match.groups?.['target'] ?? '', index: match.index }))
          .filter(({ target }) => !/^[a-z]+:/.test(target) && !reaches(file.path, target))
      : [];
    const places = file.path.endsWith('.md') ? file.text.matchAll(place) : [];
    const named = [...file.text.matchAll(page), ...places]
      // The site has an HTML file for each page.
      .map((match) => ({ target: match[0].replace(/^(docs\/.*)\.html$/, '$1.md'), index: match.index }))
      .filter(
        ({ target }) => !exists(target) && !movedPages.has(target) && !links.some((each) => each.target === target),
      );
    return [...links, ...named].map(({ target, index }) => ({
      path: file.path,
      line: file.text.slice(0, index).split('\n').length,
      message: `leads to ${target}, which is not there`,
    }));
  });
}

/** The same text with blanks in place of blocks of code, so that places stay what they are. */
export function withoutCode(text: string): string {
  return text.replace(/^( *)```[\s\S]*?^\1```/gm, (block) => block.replace(/[^\n]/g, ' '));
}
