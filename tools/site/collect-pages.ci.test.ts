import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { collectPages } from './collect-pages.ts';

function repository(files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), 'zkl-site-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

describe('collectPages', () => {
  const files = {
    'README.md':
      '# A\n\nSee [a](pkg#use), [b](pkg/src/a.ts#L2), [c](pkg/src) and `[d](none)`.\n\n```\n[e](none)\n```\n',
    'pkg/README.md': '# B\n\n![Picture](a.png)\n\nThe *first*\n[paragraph](../README.md) of `a*b`.\n\n## Use\n',
    'pkg/a.png': '',
    'pkg/src/a.ts': '// ```\n',
  };

  it('makes pages of READMEs, source files and directories, and leaves code alone', () => {
    const pages = collectPages(repository(files));
    expect(pages.get('index.md')).toContain(
      'See [a](/pkg/index.md#use), [b](/pkg/src/a.ts.md), [c](/pkg/src.md) and `[d](none)`.\n\n```\n[e](none)\n```\n',
    );
    expect(pages.get('pkg/index.md')).toContain('{"image":"pkg/a.png","description":"The first paragraph of a*b."}');
    expect(pages.get('pkg/src.md')).toContain('- [`a.ts`](/pkg/src/a.ts.md)');
    expect(pages.get('pkg/src/a.ts.md')).toContain('````ts\n// ```\n````');
    expect(pages.has('public/pkg/a.png')).toBe(true);
  });

  it('links to source files in the repository, if its URL is given', () => {
    const pages = collectPages(repository(files), 'https://example.org/zkl/');
    expect(pages.get('index.md')).toContain('[b](https://example.org/zkl/pkg/src/a.ts#L2)');
    expect([...pages.keys()]).toEqual(['index.md', 'pkg/index.md', 'public/pkg/a.png']);
  });

  it.each([undefined, 'https://example.org/zkl/'])('links to an export in the API reference (sources: %s)', (url) => {
    const pages = collectPages(repository({ ...files, 'README.md': '[a](pkg/src/a.ts#api/pkg/inner/options)' }), url);
    expect(pages.get('index.md')).toContain('[a](/api/pkg/inner.md#api-options)');
    expect([...pages.keys()]).toEqual(['index.md']);
  });

  it.each(['missing.md', '..'])('rejects a link to %s', (target) => {
    expect(() => collectPages(repository({ 'README.md': `[a](${target})` }))).toThrow(`README.md links to ${target},`);
  });

  it('refuses a link to a hidden file, which would be dead on the site', () => {
    expect(() => collectPages(repository({ 'README.md': '[a](.ci/run)', '.ci/run': '' }))).toThrow('hidden files');
  });
});
