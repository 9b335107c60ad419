/** `npm run site` prepares `dist/pages` and the environment, and then runs VitePress. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { defineConfig, type HeadConfig } from 'vitepress';
import { ICON } from '../../../lab/icon.ts';
import { readSidebar, type SidebarItem } from '../../sidebar.ts';
import { markdown } from '../markdown.ts';

const siteUrl = process.env['SITE_URL'];
const apiPages = JSON.parse(readFileSync('dist/api-sidebar.json', 'utf8')) as SidebarItem[];

/** Groups the entry points by package, because their full names are too long for the sidebar. */
const apiSidebar = apiPages
  .filter(({ text }) => text.split('/').length === 2)
  .map((page) => ({
    ...page,
    items: apiPages
      .filter(({ text }) => text.startsWith(`${page.text}/`))
      .map((entry) => ({ ...entry, text: entry.text.slice(page.text.length + 1) })),
  }));

export default defineConfig({
  title: 'zkl',
  description: 'A distributed coordination service for Node.js and TypeScript.',
  // With a relative base, the same files work under any path of a web server.
  base: './',
  srcDir: 'dist/pages',
  outDir: 'dist/site',
  cacheDir: 'dist/cache',
  // dead-links.ts checks links and anchors after the build.
  ignoreDeadLinks: true,
  head: [['link', { rel: 'icon', href: ICON }]],
  markdown,
  vite: { build: { chunkSizeWarningLimit: 4096 } },

  transformHead({ page, pageData, title, description }): HeadConfig[] {
    const root = siteUrl ?? '../'.repeat(page.split('/').length - 1);
    const properties = {
      'og:type': 'website',
      'og:site_name': 'zkl',
      'og:title': title,
      'og:description': description,
      'og:image': root + String(pageData.frontmatter['image'] ?? 'docs/lab.png'),
      ...(siteUrl !== undefined && { 'og:url': siteUrl + page.replace(/\.md$/, '.html') }),
    };
    return [
      ...Object.entries(properties).map(([property, content]): HeadConfig => ['meta', { property, content }]),
      ['meta', { name: 'twitter:card', content: 'summary_large_image' }],
    ];
  },

  themeConfig: {
    nav: [
      { text: 'Docs', link: '/docs/', activeMatch: '^/docs/' },
      { text: 'Examples', link: '/examples/', activeMatch: '^/examples/' },
      { text: 'API', link: '/api/', activeMatch: '^/api/' },
      { text: 'Lab', link: '/lab/', target: '_self', noIcon: true },
    ],
    sidebar: {
      '/api/': [{ text: 'API reference', link: '/api/' }, ...apiSidebar],
      '/': [{ text: 'Overview', link: '/' }, ...readSidebar(resolve('../../..'))],
    },
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch: {
          searchOptions: {
            combineWith: 'AND',
            // The manual comes before the many short sections of the API reference, and internals.
            boostDocument: (id: string) => (/(?:^|\/)api\//.test(id) ? 0.2 : /internals\//.test(id) ? 0.5 : 1),
          },
        },
      },
    },
  },
});
