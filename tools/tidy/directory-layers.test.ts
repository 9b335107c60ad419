import { expect, it } from 'vitest';
import { importsAgainstLayers } from './directory-layers.ts';

const findings = (path: string, specifier: string, name = 'server') =>
  importsAgainstLayers({
    path: `packages/${name}/src/${path}`,
    text: `import type { A } from '${specifier}';\n`,
  }).map(({ message }) => message);

it.each([
  ['api/http/a.ts', '../rpc/b.js'],
  ['api/http/a.ts', '../../base/b.js'],
  ['a.ts', './metrics/b.js'],
  ['bin/a.ts', '../b.js'],
  ['base/a.ts', 'node:fs'],
  ['base/a.test.ts', '../api/b.js'],
])('lets %s import %s', (path, specifier) => {
  expect(findings(path, specifier)).toEqual([]);
});

it.each([
  ['peer/a.ts', '../replica/b.js'],
  ['api/http/a.ts', '../../b.js'],
  ['a.ts', './bin/b.js'],
])('reports that %s imports %s', (path, specifier) => {
  expect(findings(path, specifier)).toEqual([`imports ${specifier} from a higher layer: see tools/layers.mjs`]);
});

it("reports an import from the client's engine to its client layer, and not the reverse", () => {
  expect(findings('engine/stream/a.ts', '../../client/b.js', 'client-sdk')).toHaveLength(1);
  expect(findings('client/b.ts', '../engine/stream/a.js', 'client-sdk')).toEqual([]);
});

it('reports a directory that has no place in the order', () => {
  expect(findings('misc/a.ts', 'node:fs')).toEqual(['misc/ is not a layer: see tools/layers.mjs']);
});
