/** Builds a small package with the configuration of the libraries, and loads its CommonJS. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';

const require = createRequire(import.meta.url);
const SOURCES = {
  index: `export * from './shared.js'; export const load = () => import('./lazy.js');`,
  shared: `export function claim() {}
    export class Job {
      runs = 0;
      #claim;
      constructor(options) { this.#claim = options?.name ?? "job"; }
    }`,
  lazy: `throw new Error('loaded');`,
};
const BUILD = `import { library } from ${JSON.stringify(new URL('tsup.mjs', import.meta.url))};
import { createRequire } from 'node:module';
await createRequire(${JSON.stringify(import.meta.url)})('tsup').build({ ...library(), config: false });`;

interface Entry {
  readonly Job: new () => object;
  readonly claim: unknown;
  load(): Promise<unknown>;
}

let directory = '';
const node = (...args: string[]): Promise<{ stdout: string }> =>
  promisify(execFile)(process.execPath, args, { cwd: directory });
const entry = (name: string): Entry => require(join(directory, `dist/${name}.cjs`)) as Entry;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'zkl-tsup-'));
  const exports: Record<string, object> = {};
  for (const [name, code] of Object.entries(SOURCES)) {
    writeFileSync(join(directory, `${name}.js`), code);
    exports[`./${name}`] = { '@zkl/source': `./${name}.js`, import: `./dist/${name}.js` };
  }
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ type: 'module', exports }));
  writeFileSync(join(directory, 'build.js'), BUILD);
  await node('build.js', '--no-dts');
  return () => rmSync(directory, { recursive: true });
}, 60_000);

test('optional chains, ?? and class fields keep their syntax', () => {
  const code = entry('index').Job.toString();
  expect(code).toContain('options?.name ?? "job"');
  expect(code).toMatch(/^ +runs = 0;$/m);
});

test('entry points share a class, in a plain property that a mock can replace', () => {
  expect(Object.getOwnPropertyDescriptor(entry('index'), 'Job')).toEqual({
    value: entry('shared').Job,
    writable: true,
    enumerable: true,
    configurable: true,
  });
});

test('an assignment to a private field leaves the export of the same name alone', () => {
  const { Job } = entry('shared');
  expect(new Job()).toEqual({ runs: 0 });
  // An entry point copies the exports of its chunks when it is loaded.
  delete require.cache[require.resolve(join(directory, 'dist/index.cjs'))];
  expect(entry('index').claim).toBeTypeOf('function');
});

test('an ES module can import the exports by name', async () => {
  const program = `import { Job } from './dist/index.cjs'; console.log(Job.name);`;
  expect((await node('--input-type=module', '-e', program)).stdout).toBe('Job\n');
});

test('a module is loaded on demand without import(), for which Jest needs a flag', async () => {
  expect(readFileSync(join(directory, 'dist/index.cjs'), 'utf8')).not.toMatch(/\bimport\(/);
  await expect(entry('index').load()).rejects.toThrow('loaded');
});
