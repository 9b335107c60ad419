/**
 * Runs the unit test that the README of the NestJS adapter prints, against the provider it prints.
 */
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { afterAll } from 'vitest';

const root = fileURLToPath(new URL('../..', import.meta.url));
const page = await readFile(join(root, 'packages/nestjs/README.md'), 'utf8');

// Vitest resolves the workspace's packages only for files inside the workspace.
await mkdir(join(root, 'reports'), { recursive: true });
const folder = await mkdtemp(join(root, 'reports/nestjs-page-'));
afterAll(() => rm(folder, { recursive: true }));

const compilerOptions = {
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.ES2022,
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
};
for (const [, name, code = ''] of page.matchAll(/^```ts\n\/\/ (\S+)\.ts\n(.*?)^```/gms))
  await writeFile(join(folder, `${name}.js`), ts.transpile(code, compilerOptions));
await import(/* @vite-ignore */ join(folder, 'jobs.spec.js'));
