import { describe, expect, it } from 'vitest';
import { anchorsOf, brokenLinks } from './doc-links.ts';
import { dependenciesOutsideLayers, escapingImports, findImports, undeclaredImports } from './import-rules.ts';
import { missingOptionalDependencies, resolvedAddresses } from './lockfile-rules.ts';
import type { SourceFile, Workspace } from './repository.ts';
import { textRules } from './text-rules.ts';
import { wideLines } from './line-width-rule.ts';

const core = 'packages/consensus/src/core/core.ts';
const messages = (file: SourceFile): string[] => textRules.flatMap((rule) => rule(file)).map(({ message }) => message);

describe('text rules', () => {
  it.each([
    [core, 'const now = Date.now();'],
    [core, 'const now = new Date();'],
    ['packages/state-machine/src/tree.ts', 'const n = Math.random();'],
    ['docs/tour.md', 'cd /wo' + 'rk/main'],
    ['.npmrc', 'registry=https://regis' + 'try.npmjs.org/'],
    ['README.md', 'x\n'.repeat(151)],
    ['tests/sdk/a.test.ts', 'for (let se' + 'ed = 1; ; ) {}'],
    ['tests/sdk/b.test.ts', `import fc from '${'fast-check'}';\nfc.assert(property, { seed: 1 });`],
    ['tests/sdk/a.quick.test.ts', ''],
    ['tests/sdk/a.test.ts', '// @module-tag slow'],
    ['tests/sdk/a.ci.test.ts', "it('a', { tags: 'slow' }, run);"],
    ['tests/sdk/a.nightly.test.ts', "it('a', { tags: ['signals', 'slow'] }, run);"],
  ])('reports one finding in %s', (path, text) => {
    expect(messages({ path, text })).toHaveLength(1);
  });

  it.each([
    ['packages/consensus/src/core/core.test.ts', 'const now = Date.now();'],
    ['packages/server/src/clock.ts', 'const now = Date.now();'],
    ['docs/tour.md', 'see https://example.org/wo' + 'rk/main'],
    ['README.md', 'x\n'.repeat(150)],
    ['tests/sdk/a.test.ts', '// Fixed seeds, because of a bug.\nfor (let se' + 'ed = 1; ; ) {}'],
    ['tests/cli/a.test.ts', "it('a', { tags: 'slow' }, run);"],
  ])('reports nothing in %s', (path, text) => {
    expect(messages({ path, text })).toEqual([]);
  });
});

describe('wrapping', () => {
  const words = 'word '.repeat(25);

  it.each([
    ['docs/tour.md', `- ${words}`],
    ['packages/server/src/a.ts', `  // ${words}`],
    ['packages/server/src/a.ts', `   * ${words}`],
    ['proto/zkl/v1/a.proto', `// ${words}`],
  ])('reports a wide line of %s', (path, text) => {
    const file = { path, text: `short\n${text}\n` };
    expect(wideLines(file)).toMatchObject([{ path, line: 2 }]);
  });

  it.each([
    ['docs/tour.md', `| ${words} |`],
    ['docs/tour.md', `\`\`\`text\n${words}\n\`\`\``],
    ['docs/tour.md', `- https://example.org/${'a'.repeat(100)}`],
    ['packages/server/src/a.ts', `const text = '${words}';`],
    ['packages/server/src/a.ts', ` * \`\`\`ts\n * ${words}\n * \`\`\``],
    ['packages/protocol/src/gen/a_pb.ts', `// ${words}`],
  ])('reports nothing that cannot be wrapped: %s', (path, text) => {
    expect(wideLines({ path, text })).toEqual([]);
  });
});

describe('links', () => {
  const page = { path: 'docs/a.md', text: '# A page\n\n## Why `x`: a, b & [c](a.md)\n\n## Twice\n\n## Twice\n' };
  const broken = (path: string, text: string): string[] =>
    brokenLinks([page, { path, text }], (place) => [page.path, 'docs/b.md', 'packages/wire'].includes(place)).map(
      ({ line, message }) => `${line}: ${message}`,
    );

  it('knows the anchors of a page', () => {
    expect([...anchorsOf(page.text)]).toEqual(['a-page', 'why-x-a-b--c', 'twice', 'twice-1']);
  });

  it.each([
    ['docs/b.md', '[a](a.md#twice-1), [b](#b), [web](https://example.org/x)\n\n# B\n'],
    ['docs/b.md', '```text\n[a](c.md)\n```\n'],
    ['docs/b.md', 'the package `packages/wire`, and files like `packages/*/x.ts`'],
    ['packages/wire/src/a.ts', '// docs/a.md tells why.'],
  ])('finds nothing wrong in %s', (path, text) => {
    expect(broken(path, text)).toEqual([]);
  });

  it.each([
    ['docs/b.md', '\n[c](c.md)', '2: leads to c.md, which is not there'],
    ['docs/b.md', '[a](a.md#thrice)', '1: leads to a.md#thrice, which is not there'],
    ['docs/b.md', 'see `packages/wire/src/b.ts`', '1: leads to packages/wire/src/b.ts, which is not there'],
    ['packages/wire/src/a.ts', "throw new Error('see docs/c.md');", '1: leads to docs/c.md, which is not there'],
  ])('reports what is not there in %s: %s', (path, text, message) => {
    expect(broken(path, text)).toEqual([message]);
  });
});

describe('import rules', () => {
  const workspaces: Workspace[] = [
    { folder: 'packages/consensus', manifest: { name: '@zkl/consensus' } },
    { folder: 'packages/log-store', manifest: { name: '@zkl/log-store', dependencies: { '@zkl/consensus': '0.1.0' } } },
    { folder: '', manifest: { name: 'zkl', devDependencies: { vitest: '1' } } },
  ];
  const undeclared = (path: string, text: string): number => undeclaredImports({ path, text }, workspaces).length;
  const escaping = (path: string, text: string): number => escapingImports({ path, text }, workspaces).length;

  it('finds every form of import, with the line that names the module', () => {
    const text = "import {\n  a,\n} from 'a';\nexport * from 'b';\nimport 'c';\nconst d = await imp" + "ort('d');\n";
    expect(findImports({ path: core, text })).toEqual([
      { specifier: 'a', line: 3 },
      { specifier: 'b', line: 4 },
      { specifier: 'c', line: 5 },
      { specifier: 'd', line: 6 },
    ]);
  });

  it('reports what a package does not declare', () => {
    expect(undeclared('packages/log-store/src/a.ts', "import { x } from '@zkl/consensus/testing';")).toBe(0);
    expect(undeclared('packages/log-store/src/a.ts', "import { x } from '@zkl/server';")).toBe(1);
    expect(undeclared('packages/log-store/src/a.ts', "import { x } from 'vitest';")).toBe(1);
    expect(undeclared('packages/log-store/src/a.test.ts', "import { x } from 'vitest';")).toBe(0);
    expect(undeclared('packages/log-store/src/a.ts', "import { x } from 'node:fs';")).toBe(0);
  });

  it('reports imports that leave a package or a pure folder', () => {
    expect(escaping('packages/log-store/src/a.ts', "import { x } from '../../consensus/src/index.ts';")).toBe(1);
    expect(escaping('packages/consensus/src/node/a.ts', "import { x } from '../core/core.ts';")).toBe(0);
    expect(escaping(core, "import { x } from '../node/driver.ts';")).toBe(1);
    expect(escaping(core, "import { x } from 'node:fs';")).toBe(1);
    expect(escaping(core, "import { x } from './zxid.ts';")).toBe(0);
  });

  it('reports a declared dependency that the layers do not allow', () => {
    const manifest = { name: '@zkl/consensus', dependencies: { '@zkl/log-store': '0.1.0' } };
    expect(dependenciesOutsideLayers([{ folder: 'packages/consensus', manifest }])).toHaveLength(1);
    expect(dependenciesOutsideLayers(workspaces)).toEqual([]);
  });
});

describe('lock rules', () => {
  it('reports optional dependencies without an entry, wherever Node would look for it', () => {
    const lock = {
      packages: {
        'node_modules/a': { optionalDependencies: { 'a-linux': '1', 'a-mac': '1', 'a-win': '1' } },
        'node_modules/a-linux': { version: '1' },
        'node_modules/a/node_modules/a-mac': { version: '1' },
      },
    };
    expect(missingOptionalDependencies(lock).map(({ message }) => message)).toEqual([
      'a-win, an optional dependency of node_modules/a, is not in the lock',
    ]);
  });

  it('reports addresses, but not links to workspaces', () => {
    const lock = {
      packages: {
        'node_modules/a': { resolved: 'https://example.org/a.tgz' },
        'node_modules/b': { resolved: 'b', link: true },
      },
    };
    expect(resolvedAddresses(lock)).toHaveLength(1);
  });
});
