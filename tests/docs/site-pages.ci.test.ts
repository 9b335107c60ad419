import { readdirSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { collectPages, pathOnSite } from '../../tools/site/collect-pages.ts';
import { readSidebar, type SidebarItem } from '../../tools/site/sidebar.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

describe('the manual', () => {
  const pages = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => pathOnSite(`docs/${name.replaceAll(sep, '/')}`));

  it('has a row in docs/README.md, and so a place in the sidebar, for every page', () => {
    const linksOf = ({ link, items = [] }: SidebarItem): unknown[] => [link, ...items.flatMap(linksOf)];
    const links = readSidebar(ROOT).flatMap(linksOf);
    expect(pages.filter((page) => !links.includes(`/${page}`))).toEqual([pathOnSite('docs/README.md')]);
  });

  it('is reachable from the README, and every page has a description', () => {
    const files = collectPages(ROOT);
    expect(pages.filter((page) => !/^---\n.*"description":"[^"]/.test(String(files.get(page))))).toEqual([]);
  });
});
