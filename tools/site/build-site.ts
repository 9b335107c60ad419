/** Builds the site: the lab, the README, and every page that the README links to. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { buildPage, PAGE_START } from '../lab/build-page.js';
import { bundle, ROOT } from '../lab/bundle.js';
import { escapeHtml, renderMarkdown } from './render.js';

const LAB = 'lab/index.html';
const PICTURE = /\.(?:png|svg|gif|jpg)$/;
const MENU = {
  Lab: LAB,
  Tour: placeOf('docs/tour.md'),
  Course: placeOf('docs/course/README.md'),
  Docs: placeOf('docs/README.md'),
};

/**
 * Returns the files of the site by their paths.
 *
 * @param sourcesUrl - Where links to code lead. Left out: to copies on the site.
 */
export async function buildSite(sourcesUrl?: string): Promise<Map<string, string | Uint8Array>> {
  const site = new Map<string, string | Uint8Array>([
    [LAB, await buildPage({ docsUrl: `../${MENU.Docs}` })],
    ['site.css', await bundle('tools/site/site.css')],
  ]);
  // The loop also visits what its links add.
  const sources = new Set(['README.md']);
  for (const source of sources) {
    const resolve = (target: string): string => {
      const [path = '', anchor = ''] = target.split(/(?=#)/);
      const found = find(source, path);
      if (sourcesUrl !== undefined && isCode(found)) return `${sourcesUrl.replace(/\/$/, '')}/${found}${anchor}`;
      sources.add(found);
      // The README can only describe the lab. The front page of the site opens it.
      return linkFrom(source, source === 'README.md' && found === 'docs/lab.md' ? LAB : placeOf(found)) + anchor;
    };
    site.set(
      placeOf(source),
      PICTURE.test(source) ? readFileSync(join(ROOT, source)) : frame(source, bodyOf(source, resolve)),
    );
  }
  return site;
}

function isCode(source: string): boolean {
  return !source.endsWith('.md') && !PICTURE.test(source);
}

/** A link's target, relative to the repository's root. A directory means its README. */
function find(source: string, path: string): string {
  const found = posix.join(posix.dirname(source), path).replace(/\/$/, '');
  if (found.startsWith('..') || !existsSync(join(ROOT, found)))
    throw new Error(`${source} leads to ${path}, which is not in the repository`);
  const readme = posix.join(found, 'README.md');
  return existsSync(join(ROOT, readme)) ? readme : found;
}

function placeOf(source: string): string {
  return isCode(source) ? `${source}.html` : source.replace(/README\.md$/, 'index.md').replace(/\.md$/, '.html');
}

function linkFrom(source: string, place: string): string {
  return posix.relative(posix.dirname(source), place);
}

function bodyOf(source: string, resolve: (target: string) => string): string {
  const file = join(ROOT, source);
  const text = statSync(file).isDirectory() ? readdirSync(file).join('\n') : readFileSync(file, 'utf8');
  return isCode(source)
    ? `<h1>${escapeHtml(source)}</h1><pre>${escapeHtml(text)}</pre>`
    : renderMarkdown(text, resolve);
}

function frame(source: string, body: string): string {
  const title = /<h1.*?<\/h1>/.exec(body)?.[0].replace(/<.*?>/g, '') ?? escapeHtml(source);
  const link = ([name, place]: readonly [string, string]): string =>
    `<a href="${linkFrom(source, place)}"${place === placeOf(source) ? ' aria-current="page"' : ''}>${name}</a>`;
  return `${PAGE_START}
<title>${title === 'zkl' ? title : `${title} · zkl`}</title>
<link rel="stylesheet" href="${linkFrom(source, 'site.css')}">
<header><b>${link(['zkl', 'index.html'])}</b><nav>${Object.entries(MENU).map(link).join('')}</nav></header>
<main>
${body}</main>
</html>
`;
}
