import type { DynamicModule } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { createClient } from '@zkl/client-sdk';
import { diagnosticsOf } from '@zkl/client-sdk/internal';
import { expect, it, vi } from 'vitest';
import { ZKL_CLIENT, ZklModule, type ZklModuleOptions } from './index.ts';

async function timeoutOf(module: DynamicModule): Promise<number> {
  const app = await NestFactory.createApplicationContext(module, { logger: false, abortOnError: false });
  const { timeoutMs } = diagnosticsOf(app.get(ZKL_CLIENT));
  await app.close();
  return timeoutMs;
}

it.each<[ZklModuleOptions, number]>([
  [{}, 1_111],
  [{ cronJobs: false }, 1_111],
  [{ timeoutMs: 2_222 }, 2_222],
  ['zkl://127.0.0.1:1/?timeoutMs=3333', 3_333],
  [{ endpoints: ['127.0.0.1:1'] }, 10_000],
])('the module takes %j, as createClient does', async (options, timeoutMs) => {
  vi.stubEnv('ZKL_ENDPOINTS', 'zkl://127.0.0.1:1/?timeoutMs=1111');
  expect(await timeoutOf(ZklModule.forRoot())).toBe(1_111);
  expect(await timeoutOf(ZklModule.forRoot(options))).toBe(timeoutMs);
  expect(await timeoutOf(ZklModule.forRootAsync({ useFactory: async () => options }))).toBe(timeoutMs);
});

it.each([[undefined], [null], [''], [['127.0.0.1:1']], [{ endpoints: undefined }]])(
  'the module refuses %j with the error of createClient',
  async (given) => {
    const error = await Promise.resolve(given as never)
      .then(createClient)
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'BAD_ARGUMENTS' });
    await expect(timeoutOf(ZklModule.forRoot(given as never))).rejects.toThrow((error as Error).message);
  },
);

it('the module refuses text as cronJobs', async () => {
  const module = ZklModule.forRoot({ endpoints: ['127.0.0.1:1'], cronJobs: 'false' as never });
  await expect(timeoutOf(module)).rejects.toThrow("Invalid cronJobs for ZklModule: 'false'");
});

it('the module refuses text as graceMs', async () => {
  const module = ZklModule.forRoot({ endpoints: ['127.0.0.1:1'], graceMs: '5' as never });
  await expect(timeoutOf(module)).rejects.toThrow('Invalid graceMs: "5"');
});
