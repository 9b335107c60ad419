/**
 * Runs the unit test that the README of the NestJS adapter prints, against the provider it prints.
 */
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Schedules, type ScheduledJobs } from '@zkl/client-sdk';
import { ZklModule } from '@zkl/nestjs';
import { startTestCluster } from '@zkl/testing';
import ts from 'typescript';
import { afterAll, expect, test } from 'vitest';
import { until } from '../support/until.ts';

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

test('the list of jobs is closed before an imported module is destroyed', async () => {
  type Printed = { Reports: new () => { jobs: ScheduledJobs } };
  const { Reports } = (await import(/* @vite-ignore */ join(folder, 'reports.js'))) as Printed;
  await using cluster = await startTestCluster({ servers: 1 });
  const client = cluster.client();
  const isRegistered = async () => (await new Schedules(client).list())[0]?.instances.length === 1;
  const database = { onModuleDestroy: () => until(async () => !(await isRegistered())) };
  class DatabaseModule {}
  class AppModule {}
  Module({ providers: [{ provide: 'database', useValue: database }] })(DatabaseModule);
  Module({ imports: [ZklModule.forRoot({ client }), DatabaseModule], providers: [Reports] })(AppModule);
  const app = await NestFactory.createApplicationContext(AppModule, { logger: false });
  app.get(Reports).jobs.set([{ name: 'acme', cron: '0 0 29 2 *' }]);
  await until(isRegistered);
  await app.close();
  expect(await isRegistered()).toBe(false);
});
