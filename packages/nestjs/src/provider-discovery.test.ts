/** An application whose background work could never run does not start. */
import { Inject, Injectable, Module, Scope, type DynamicModule, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { createClient } from '@zkl/client-sdk';
import { afterAll, describe, expect, it } from 'vitest';
import { InjectClient, Locked, Scheduled, WhileLeading, ZklModule } from './index.js';

// Nothing here makes a request.
const client = createClient({ endpoints: ['127.0.0.1:1'] });
afterAll(() => client.close());

const tenant = { provide: 'tenant', scope: Scope.REQUEST, useFactory: () => 'a' };
@Module({ providers: [tenant], exports: ['tenant'] })
class Tenants {}
const scopedOptions = () =>
  ZklModule.forRootAsync({ imports: [Tenants], inject: ['tenant'], useFactory: () => ({ client }) });

async function startAndClose(zkl: DynamicModule, provider: Provider): Promise<void> {
  @Module({ imports: [zkl, Tenants], providers: [provider] })
  class App {}
  await (await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false })).close();
}

function classWith(decorator: unknown, scope = Scope.DEFAULT) {
  const Decorator = decorator as MethodDecorator;
  @Injectable({ scope })
  class Mailer {
    @Decorator
    send(): void {}
  }
  return Mailer;
}

const job = Scheduled('0 0 29 2 *');

it('a disabled job may be in any scope', async () => {
  const Mailer = classWith(Scheduled('0 0 29 2 *', { disabled: true }), Scope.REQUEST);
  await expect(startAndClose(ZklModule.forRoot({ client }), Mailer)).resolves.toBeUndefined();
});

describe.for([
  ['@Scheduled', job],
  ['@WhileLeading', WhileLeading('mailer')],
] as const)('%s is refused', ([name, decorator]) => {
  const refusal = new RegExp(`^${name} would never run Mailer.send, .* Move the method to a singleton`);

  it.for(['REQUEST', 'TRANSIENT'] as const)('in scope %s', async (scope) => {
    const Mailer = classWith(decorator, Scope[scope]);
    await expect(startAndClose(ZklModule.forRoot({ client }), Mailer)).rejects.toThrow(refusal);
  });

  it('in a provider that injects a request-scoped one', async () => {
    const Mailer = classWith(decorator);
    Inject('tenant')(Mailer, undefined, 0);
    await expect(startAndClose(ZklModule.forRoot({ client }), Mailer)).rejects.toThrow(refusal);
  });

  it.for([false, true])('with request-scoped options (injects the client: %s)', async (injectsClient) => {
    const Mailer = classWith(decorator);
    if (injectsClient) InjectClient()(Mailer, undefined, 0);
    await expect(startAndClose(scopedOptions(), Mailer)).rejects.toThrow(
      /^Mailer.send would never run, .* Inject only singletons in forRootAsync/,
    );
  });
});

it('starts if no work is left out', async () => {
  await expect(startAndClose(scopedOptions(), classWith(Locked('mailer')))).resolves.toBeUndefined();
  const withoutJobs = ZklModule.forRoot({ client, cronJobs: false });
  await expect(startAndClose(withoutJobs, classWith(job, Scope.REQUEST))).resolves.toBeUndefined();
});
