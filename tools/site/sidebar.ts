/** Derives the sidebar from docs/README.md, which is the only list of pages. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { findTarget, pathOnSite, plainText } from './collect-pages.ts';

/** The subset of VitePress's type that is used here. `text` is HTML. */
export interface SidebarItem {
  text: string;
  link?: string;
  collapsed?: boolean;
  items?: SidebarItem[];
}

const INDEX = 'docs/README.md';
const LINK = /\[([^\]]+)\]\(([^):#]+)\)/g;

/**
 * Each section and subsection of the index becomes a group, and each link in a table's first column
 * an item.
 */
export function readSidebar(root: string): SidebarItem[] {
  const read = (source: string): string => readFileSync(join(root, source), 'utf8');
  const linksOf = (source: string, text: string): { name: string; page: string }[] =>
    [...text.matchAll(LINK)]
      .map(([, name = '', path = '']) => ({
        name,
        page: findTarget(root, posix.join(posix.dirname(source), path)) ?? '',
      }))
      .filter(({ page }) => page.endsWith('.md'));
  const item = (name: string, page: string): SidebarItem => ({
    text: plainText(name).replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`),
    link: `/${pathOnSite(page)}`,
  });

  /** The README of a directory, such as the course's, lists the pages below it. */
  const childrenOf = (page: string): SidebarItem[] => {
    if (!page.endsWith('/README.md')) return [];
    const linked = new Set(linksOf(page, read(page)).map((link) => link.page));
    return [...linked]
      .filter((child) => child.startsWith(`${posix.dirname(page)}/`))
      .map((child) => item(/^# (.+)/m.exec(read(child))?.[1] ?? child, child));
  };

  const groupOf = (section: string): SidebarItem => {
    const [own = '', ...subsections] = section.split(/^### /m);
    const pages = linksOf(INDEX, (own.match(/^\|[^|]*/gm) ?? []).join('\n')).map(({ name, page }) => {
      const items = childrenOf(page);
      return { ...item(name, page), ...(items.length > 0 && { items, collapsed: true }) };
    });
    return { text: own.slice(0, own.indexOf('\n')), items: [...pages, ...subsections.map(groupOf)] };
  };

  const sections = read(INDEX).split(/^## /m).slice(1);
  return sections.map((section, index) => ({ ...groupOf(section), collapsed: index === sections.length - 1 }));
}
