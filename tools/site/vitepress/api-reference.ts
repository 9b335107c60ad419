/** Writes the API reference as Markdown: one page for each entry point that users import. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import { Application, Comment, OptionDefaults, ReflectionKind, TSConfigReader, type TypeDocOptions } from 'typedoc';
import { MarkdownPageEvent, type PluginOptions } from 'typedoc-plugin-markdown';
import { libraryEntries, sourcesOf } from '../../one-package/entries.ts';
import { publicPackages } from '../../packages.ts';

const WORK = 'tools/site/vitepress/dist';
/** Entry points for zkl's own packages, and those that READMEs or `.proto` files describe. */
const INTERNAL = /\/(?:internal|consensus|log-store|protocol)(?:\/|$)/;
/** Released exports of the other entry points that applications do not need. */
const OMITTED = new Set([
  ...['createProcessLogger', 'formatAddress', 'parseAddress', 'parseMembers'],
  ...['isFollowFolder', 'isAfter', 'parseUntil', 'loadBackup', 'LoadedBackup', 'replayChanges', 'ChangeVisitor'],
  ...['findPathProblem', 'missingClientsNotes', 'compareDigests', 'servingNotes', 'securityNotes'],
]);
const sourcesUrl = process.env['SITE_SOURCES_URL'];

const packages = publicPackages();
const imported = new Set(libraryEntries(packages).map(({ source }) => source));
const entries = [...sourcesOf(packages)].filter(([name, source]) => imported.has(source) && !INTERNAL.test(name));

// The root's tsconfig.json would make TypeDoc load all tests and tools.
mkdirSync(WORK, { recursive: true });
const files = entries.map(([, source]) => posix.relative(WORK, source));
writeFileSync(`${WORK}/tsconfig.json`, JSON.stringify({ extends: posix.relative(WORK, 'tsconfig.base.json'), files }));

const options: TypeDocOptions & PluginOptions = {
  name: 'API reference',
  entryPoints: entries.map(([, source]) => source),
  tsconfig: `${WORK}/tsconfig.json`,
  out: `${WORK}/pages/api`,
  plugin: ['typedoc-plugin-markdown'],
  router: 'module',
  readme: 'none',
  entryFileName: 'index',
  excludeScopesInPaths: true,
  // `npm run typecheck` reports type errors.
  skipErrorChecking: true,
  excludeInternal: true,
  excludeExternals: true,
  excludeProtected: true,
  blockTags: [...OptionDefaults.blockTags, '@generated'],
  excludeTags: [...OptionDefaults.excludeTags, '@generated'],
  validation: { notExported: false },
  groupOrder: ['Functions', 'Classes', 'Interfaces', 'Type Aliases', 'Variables', '*'],
  disableSources: sourcesUrl === undefined,
  disableGit: true,
  basePath: '.',
  sourceLinkTemplate: `${sourcesUrl}{path}#L{line}`,
  // VitePress numbers headings with the same text differently, so links need anchors of their own.
  useHTMLAnchors: true,
  anchorPrefix: 'api-',
  hidePageHeader: true,
  hideBreadcrumbs: true,
  useCodeBlocks: true,
  expandParameters: true,
  parametersFormat: 'table',
  interfacePropertiesFormat: 'table',
  classPropertiesFormat: 'table',
  typeAliasPropertiesFormat: 'table',
  typeDeclarationFormat: 'table',
  tableColumnSettings: { hideSources: true, hideModifiers: true, hideInherited: true, hideOverrides: true },
};

const app = await Application.bootstrapWithPlugins(options, [new TSConfigReader()]);
app.converter.on('resolveBegin', ({ project }) => {
  const exported = project.getChildrenByKind(ReflectionKind.Module).flatMap((module) => module.children ?? []);
  for (const one of exported) if (OMITTED.has(one.name)) project.removeReflection(one);
});
const project = await app.convert();
if (project === undefined) process.exit(1);

for (const module of project.getChildrenByKind(ReflectionKind.Module)) {
  const file = project.getSymbolIdFromReflection(module)?.fileName ?? '';
  const [specifier, source] = entries.find(([, path]) => file.endsWith(`/${path}`))!;
  // TypeDoc names a module after its file. Users know it by its import specifier.
  module.name = specifier;
  // A recipe's header states its guarantees, but TypeDoc ignores a header without a `@module` tag.
  const header = /^\/\*\*([^]*?)\*\//.exec(readFileSync(source, 'utf8'))?.[1];
  if (specifier.includes('/recipes/') && header !== undefined)
    module.comment ??= new Comment([{ kind: 'text', text: header.replace(/^ \* ?/gm, '').trim() }]);
}

const sidebar: { text: string; link: string }[] = [];
app.renderer.on(MarkdownPageEvent.END, (page) => {
  const isIndex = page.url === 'index.md';
  const description = isIndex
    ? 'The functions, classes and types of the zkl packages that applications import.'
    : `The functions, classes and types of ${page.model.name}.`;
  if (!isIndex) sidebar.push({ text: page.model.name, link: `/api/${page.url}` });
  page.contents = `---\n${JSON.stringify({ description, outline: [2, 3] })}\n---\n\n${page.contents}`;
});
await app.generateOutputs(project);
writeFileSync(`${WORK}/api-sidebar.json`, JSON.stringify(sidebar.sort((a, b) => a.text.localeCompare(b.text))));
if (app.logger.hasErrors()) process.exit(1);
