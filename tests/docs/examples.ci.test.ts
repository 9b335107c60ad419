import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { expect, it } from 'vitest';

const root = fileURLToPath(new URL('../..', import.meta.url));
const source = join(root, 'packages/client-sdk/src');
const reference = join(root, 'docs/reference/client');

const JOB_PAGES = [
  'quick-start',
  'locks',
  'leader',
  'scheduled-jobs',
  'live-configuration',
  'service-discovery',
  'partitions',
  'shutdown',
  'reference/client',
  'reference/recipes',
];
/** The part of the package `pg` that an example uses. */
const PG = `declare module 'pg' {
  interface PoolClient {
    on(event: 'error', listener: (error: Error) => void): this;
    query: Pool['query'];
    release(destroy?: boolean): void;
  }
  class Pool {
    constructor(options: { query_timeout?: number; idle_in_transaction_session_timeout?: number });
    on(event: 'error', listener: (error: Error) => void): this;
    on(event: 'connect', listener: (connection: PoolClient) => void): this;
    connect(): Promise<PoolClient>;
    query(text: string, values?: unknown[]): Promise<{ command: string; rowCount: number | null; rows: any[] }>;
  }
}`;

/** Every example: of the exports' comments, the package's page, and the guide. */
async function findExamples(): Promise<ReadonlyMap<string, string>> {
  const files = (await readdir(source, { recursive: true })).filter((file) => /(?<!\.test)\.ts$/.test(file));
  const paths = [
    ...files.map((file) => join(source, file)),
    join(source, '../README.md'),
    join(root, 'README.md'),
    ...[...JOB_PAGES, 'client', 'browsers', 'recipes'].map((page) => join(root, `docs/${page}.md`)),
    ...(await readdir(reference)).map((file) => join(reference, file)),
  ];
  const examples = new Map([[join(source, 'pg.d.ts'), PG]]);
  for (const path of paths) {
    // The single package has this entry, which the repository's own client does not.
    const text = (await readFile(path, 'utf8')).replace("'@zkl/client-sdk/server'", "'@zkl/server'");
    for (const [, prefix = '', code = ''] of text.matchAll(/^( *\* )?```[jt]s\n([\s\S]*?)^\1```/gm)) {
      const lines = code.split('\n').map((line) => line.slice(Math.min(prefix.length, line.length)));
      // Other examples import this one.
      const name = lines[0] === '// db.ts' ? 'db.ts' : `example-${examples.size}.ts`;
      examples.set(join(source, name), [`// ${path}`, ...lines, 'export {};'].join('\n'));
    }
  }
  return examples;
}

async function compile(): Promise<ts.Program> {
  const examples = await findExamples();
  expect(examples.size).toBeGreaterThanOrEqual(5);
  const { config } = ts.readConfigFile(join(root, 'tsconfig.base.json'), (path) => ts.sys.readFile(path)) as {
    config: { compilerOptions: object };
  };
  const { options } = ts.convertCompilerOptionsFromJson({ ...config.compilerOptions, noUnusedLocals: false }, root);
  const host = ts.createCompilerHost(options);
  const disk = { ...host };
  host.fileExists = (path) => examples.has(path) || disk.fileExists(path);
  host.readFile = (path) => examples.get(path) ?? disk.readFile(path);
  host.getSourceFile = (path, target) => {
    const example = examples.get(path);
    return example === undefined ? disk.getSourceFile(path, target) : ts.createSourceFile(path, example, target);
  };
  return ts.createProgram([...examples.keys()], options, host);
}

const program = await compile();

it('examples compile as strict TypeScript', () => {
  // The build checks the packages that the examples import.
  const diagnostics = program
    .getRootFileNames()
    .flatMap((name) => ts.getPreEmitDiagnostics(program, program.getSourceFile(name)));
  const problems = diagnostics.map(({ file, messageText }) => {
    const where = file === undefined ? '' : file.text.split('\n', 1)[0];
    return `${where}: ${ts.flattenDiagnosticMessageText(messageText, '\n')}`;
  });
  expect(problems).toEqual([]);
});

it("the manual's programs fit the 80 columns that the site shows", async () => {
  const files = await readdir(join(root, 'docs'), { recursive: true });
  const pages = files.filter((file) => file.endsWith('.md')).map((file) => join('docs', file));
  for (const page of ['README.md', ...pages]) {
    const text = await readFile(join(root, page), 'utf8');
    // Output and diagrams cannot be wrapped.
    const blocks = [...text.matchAll(/^( *)```(?!text|console|mermaid)\w+\n(.*?)^\1```/gms)];
    const wide = blocks.flatMap(([, indent = '', code = '']) =>
      code.split('\n').filter((line) => line.length > indent.length + 80),
    );
    expect.soft(wide, page).toEqual([]);
  }
});

it('the root exports every type that its signatures name', () => {
  const checker = program.getTypeChecker();
  const resolve = (symbol: ts.Symbol) =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  const entry = checker.getSymbolAtLocation(program.getSourceFile(join(source, 'index.ts'))!)!;
  const exported = checker.getExportsOfModule(entry).map(resolve);
  const reached = new Set(exported);
  const visit = (node: ts.Node): void => {
    const isPrivate = ts.isClassElement(node) && node.name !== undefined && ts.isPrivateIdentifier(node.name);
    if (ts.isBlock(node) || isPrivate || ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal'))
      return;
    const name = ts.isTypeReferenceNode(node)
      ? node.typeName
      : ts.isExpressionWithTypeArguments(node)
        ? node.expression
        : undefined;
    const named = name && checker.getSymbolAtLocation(name);
    const symbol = named && resolve(named);
    const isOwn = symbol?.declarations?.[0]?.getSourceFile().fileName.includes('node_modules') === false;
    if (isOwn && !(symbol.flags & ts.SymbolFlags.TypeParameter)) reached.add(symbol);
    node.forEachChild(visit);
  };
  for (const symbol of reached) symbol.declarations?.forEach(visit);
  const missing = [...reached].slice(new Set(exported).size);
  expect(missing.map(({ name, declarations }) => `${name} of ${declarations?.[0]?.getSourceFile().fileName}`)).toEqual(
    [],
  );
});
