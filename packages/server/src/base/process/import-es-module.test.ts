import { createRequire } from 'node:module';
import { runInNewContext } from 'node:vm';
import { buildSync } from 'esbuild';
import { expect, it } from 'vitest';
import { importEsModule } from './import-es-module.ts';

const refuse = () => Promise.reject(new Error('Must use import to load ES Module'));

it('loads an ES module for a context that cannot, as that of Jest', async () => {
  const entryPoints = [`${import.meta.dirname}/import-es-module.ts`];
  const { outputFiles } = buildSync({ entryPoints, format: 'cjs', write: false });
  const module = { exports: { importEsModule } };
  const context = { module, require: createRequire(import.meta.url), __filename: import.meta.filename };
  runInNewContext(outputFiles[0]!.text, context);
  const loaded: object = await module.exports.importEsModule(refuse, 'reflect-metadata', '@peculiar/x509');
  expect('X509Certificate' in loaded).toBe(true);
});

it('passes on a failure in the main context', async () => {
  await expect(importEsModule(refuse, 'jose')).rejects.toThrow('Must use import');
});
