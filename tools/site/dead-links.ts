/** Checks the built HTML, because VitePress's own check ignores anchors and the sidebar. */

const ORIGIN = 'https://site.invalid';
/** The site must work in a subdirectory, so a link that leaves this one is dead. */
const BASE = `${ORIGIN}/base/`;

/**
 * Returns one message for each link or anchor without a target, and for each resource that a page
 * loads from another host.
 *
 * @param files - All files of the site, relative to its root.
 */
export function findDeadLinks(files: readonly string[], read: (path: string) => string): string[] {
  const pages = new Map(
    files
      .filter((path) => path.endsWith('.html'))
      .map((path) => [path, read(path).replace(/(?<=<script[^>]*>)[^]*?<\/script>/g, '')]),
  );
  const anchors = new Map(
    [...pages].map(([path, html]) => [
      path,
      new Set([...html.matchAll(/<\w[^<>]* id="([^"]*)"/g)].map(([, id]) => id)),
    ]),
  );
  const existing = new Set(files);

  const problemOf = (page: string, tag: string, target: string): string | undefined => {
    const url = new URL(target, BASE + page);
    if (url.origin !== ORIGIN)
      return tag === 'a' || url.protocol === 'data:' ? undefined : `loads ${target} from another host`;
    const path = decodeURIComponent(url.pathname.replace(/\/$/, '/index.html')).replace(/^\/base\//, '');
    if (!existing.has(path)) return `links to ${target}, which does not exist`;
    const anchor = decodeURIComponent(url.hash.slice(1));
    return anchor === '' || anchors.get(path)?.has(anchor) ? undefined : `links to ${target}, an unknown anchor`;
  };

  const problems = [...pages].flatMap(([page, html]) =>
    [...html.matchAll(/<(\w+)[^<>]*? (?:href|src)="([^"]*)"/g)].flatMap(([, tag = '', target = '']) => {
      const problem = problemOf(page, tag, target);
      return problem === undefined ? [] : [`${page} ${problem}`];
    }),
  );
  return [...new Set(problems)];
}
