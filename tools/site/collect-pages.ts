/** Turns the README and everything that it links to into the input files of VitePress. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { withoutCode } from '../tidy/doc-links.ts';

const IMAGE = /\.(?:png|svg|gif|jpg)$/;
const LINK_TARGET = /(?<=\]\()[^)\s]+(?=\))/g;
/** On a link to a source file: the site opens the API reference instead, and GitHub ignores it. */
const API_ANCHOR = /^#api\/(.+)\/(\w+)$/;
const PREVIEW_IMAGE = 'docs/lab.png';
const DESCRIPTION_LENGTH_MAX = 200;

/**
 * Returns the files by their paths in VitePress's source directory. Pages keep their place in the
 * repository, except that a README becomes an index page.
 *
 * @param sourcesUrl - The base URL of links to source files. Without it, they become pages too.
 * @throws If a link points to a file that is not in the repository, or that cannot become a page.
 */
export function collectPages(root: string, sourcesUrl?: string): Map<string, string | Uint8Array> {
  const files = new Map<string, string | Uint8Array>();
  // The loop also visits the entries that it adds.
  const sources = new Set(['README.md']);
  for (const source of sources) {
    const resolve = (target: string): string => {
      if (/^(?:[a-z]+:|#)/.test(target)) return target;
      const [path = '', anchor = ''] = target.split(/(?=#)/);
      const found = findTarget(root, posix.join(posix.dirname(source), path));
      if (found === undefined) throw new Error(`${source} links to ${path}, which is not in the repository`);
      const [, entry, name = ''] = API_ANCHOR.exec(anchor) ?? [];
      if (entry !== undefined) return `/api/${entry}.md#api-${name}`;
      if (sourcesUrl !== undefined && isSourceCode(found)) return sourcesUrl + found + anchor;
      if (/(?:^|\/)\./.test(found)) throw new Error(`${source} links to ${path}, but VitePress omits hidden files`);
      sources.add(found);
      // On GitHub the README can only describe the lab. On the site it opens it.
      if (source === 'README.md' && found === 'docs/lab.md') return '/lab/index.html';
      // The copy of a source file has no anchors for its lines.
      return `/${pathOnSite(found)}${isSourceCode(found) ? '' : anchor}`;
    };
    const file = join(root, source);
    if (IMAGE.test(source)) files.set(`public/${source}`, readFileSync(file));
    else if (isSourceCode(source)) files.set(pathOnSite(source), sourcePage(file, source, resolve));
    else files.set(pathOnSite(source), markdownPage(readFileSync(file, 'utf8'), resolve));
  }
  return files;
}

/** A link to a directory means its README, if it has one. */
export function findTarget(root: string, path: string): string | undefined {
  if (path.startsWith('..') || !existsSync(join(root, path))) return undefined;
  const readme = posix.join(path, 'README.md');
  return existsSync(join(root, readme)) ? readme : path.replace(/\/$/, '');
}

export function pathOnSite(source: string): string {
  return isSourceCode(source) ? `${source}.md` : source.replace(/README\.md$/, 'index.md');
}

/** Removes links, emphasis and code marks from one paragraph of Markdown. */
export function plainText(markdown: string): string {
  return markdown
    .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .replace(/`([^`]*)`|\*+/g, '$1')
    .replace(/\s+/g, ' ')
    .trim();
}

function isSourceCode(source: string): boolean {
  return !source.endsWith('.md') && !IMAGE.test(source);
}

function markdownPage(text: string, resolve: (target: string) => string): string {
  // Blanks keep the offsets, and hide what only looks like a link.
  const prose = withoutCode(text).replace(/`[^`\n]*`/g, (code) => ' '.repeat(code.length));
  const body = text.replace(LINK_TARGET, (target, offset: number) =>
    prose[offset] === ' ' ? target : resolve(target),
  );
  const image = /!\[[^\]]*\]\(\/([^)]+\.(?:png|jpg))\)/.exec(body)?.[1] ?? PREVIEW_IMAGE;
  return withFrontmatter({ description: descriptionOf(text), image }, body);
}

/** The first paragraph, shortened to whole sentences if it is too long for a link preview. */
function descriptionOf(text: string): string {
  const paragraphs = withoutCode(text).split(/\n\s*\n/);
  const first = plainText(
    paragraphs.find((paragraph) => /^(?!Generated from )(?:[\w`]|\*\*|\[(?!!))/.test(paragraph)) ?? '',
  );
  if (first.length <= DESCRIPTION_LENGTH_MAX) return first;
  const start = first.slice(0, DESCRIPTION_LENGTH_MAX);
  return /^.*\.(?= )/.exec(start)?.[0] ?? start.replace(/ \S*$/, '…');
}

/** A highlighted copy of a file, or the listing of a directory. */
function sourcePage(file: string, source: string, resolve: (target: string) => string): string {
  const frontmatter = { description: `${source} in zkl's repository.`, search: false, aside: false };
  const page = (body: string): string => withFrontmatter(frontmatter, `# \`${source}\`\n\n${body}\n`);
  if (statSync(file).isDirectory()) {
    const entries = readdirSync(file, { withFileTypes: true }).filter(({ name }) => !name.endsWith('.test.ts'));
    // Following subdirectories would copy most of the repository.
    const items = entries.map((entry) =>
      entry.isDirectory()
        ? `- \`${entry.name}/\``
        : `- [\`${entry.name}\`](${resolve(`${posix.basename(source)}/${entry.name}`)})`,
    );
    return page(items.join('\n'));
  }
  const code = readFileSync(file, 'utf8').trimEnd();
  const fence = '`'.repeat(Math.max(2, ...(code.match(/`+/g) ?? []).map(({ length }) => length)) + 1);
  return page(`${fence}${posix.extname(source).slice(1) || 'text'}\n${code}\n${fence}`);
}

function withFrontmatter(frontmatter: object, body: string): string {
  return `---\n${JSON.stringify({ image: PREVIEW_IMAGE, ...frontmatter })}\n---\n\n${body}`;
}
