import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { Client } from '@zkl/client-sdk';
import { ZklModule } from '@zkl/nestjs';

/** Starts a Nest application with one decorated method, which `call` calls. */
export async function startNest<A extends unknown[]>(
  client: Client,
  decorator: MethodDecorator,
  method: (...values: A) => unknown,
): Promise<AsyncDisposable & { readonly call: (...values: A) => Promise<unknown> }> {
  class Provider {
    run(...values: A): unknown {
      return method(...values);
    }
  }
  const descriptor = Object.getOwnPropertyDescriptor(Provider.prototype, 'run')!;
  decorator(Provider.prototype, 'run', descriptor);
  Object.defineProperty(Provider.prototype, 'run', descriptor);
  // Nest creates a module's class like a provider.
  Module({ imports: [ZklModule.forRoot({ client })] })(Provider);
  const app = await NestFactory.createApplicationContext(Provider, { logger: false, abortOnError: false });
  return {
    call: (...values) => Promise.resolve(app.get(Provider).run(...values)),
    [Symbol.asyncDispose]: () => app.close(),
  };
}
