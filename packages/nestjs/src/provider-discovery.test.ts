/** An application whose background work could never run does not start. */
import {
  Inject,
  Injectable,
  Module,
  Scope,
  type DynamicModule,
  type ModuleMetadata,
  type Provider,
} from '@nestjs/common';
import { LazyModuleLoader, NestFactory } from '@nestjs/core';
import { createClient } from '@zkl/client-sdk';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { InjectClient, Locked, Scheduled, WhileLeading, ZklModule } from './index.ts';

// Nothing here needs a server.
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

function moduleOf(metadata: ModuleMetadata) {
  @Module(metadata)
  class Feature {}
  return Feature;
}

async function lazyLoaderOf(zkl: DynamicModule, metadata: ModuleMetadata = {}) {
  const App = moduleOf({ ...metadata, imports: [zkl, ...(metadata.imports ?? [])] });
  const app = await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
  onTestFinished(() => app.close());
  return app.get(LazyModuleLoader);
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

  it.for(['class', 'factory', 'import'] as const)('in a lazy module, each time (%s)', async (kind) => {
    const Mailer = classWith(decorator);
    const Lazy = moduleOf(
      {
        class: { providers: [Mailer] },
        factory: { providers: [{ provide: 'mailer', useFactory: () => new Mailer() }] },
        import: { imports: [moduleOf({ imports: [moduleOf({ controllers: [Mailer] })] })] },
      }[kind],
    );
    const loader = await lazyLoaderOf(ZklModule.forRoot({ client }));
    const lazyRefusal = /^Mailer.send would never run, .* Move the method to a module that is not lazy/;
    await expect(loader.load(() => Lazy)).rejects.toThrow(lazyRefusal);
    await expect(loader.load(() => Lazy)).rejects.toThrow(lazyRefusal);
    const other = await loader.load(() => moduleOf({ providers: [{ provide: 'answer', useValue: 42 }] }));
    expect(other.get('answer')).toBe(42);
  });
});

it('loads a lazy module before the start, which then finds its work', async () => {
  const Lazy = moduleOf({ providers: [classWith(job)] });
  const loaded: unknown[] = [];
  const preloader = {
    provide: 'preloader',
    inject: [LazyModuleLoader],
    useFactory: (loader: LazyModuleLoader) => ({
      onModuleInit: async () => loaded.push(await loader.load(() => Lazy)),
    }),
  };
  const loader = await lazyLoaderOf(ZklModule.forRoot({ client }), { providers: [preloader] });
  expect(await loader.load(() => Lazy)).toBe(loaded[0]);
});

it('loads a lazy module if no work is left out', async () => {
  const Mailer = classWith(job);
  const withoutJobs = await lazyLoaderOf(ZklModule.forRoot({ client, cronJobs: false }));
  expect((await withoutJobs.load(() => moduleOf({ providers: [Mailer] }))).get(Mailer)).toBeInstanceOf(Mailer);

  const Shared = moduleOf({ providers: [Mailer] });
  const loader = await lazyLoaderOf(ZklModule.forRoot({ client }), { imports: [Shared] });
  const Disabled = classWith(Scheduled('0 0 29 2 *', { disabled: true }));
  const loaded = await loader.load(() => moduleOf({ imports: [Shared], providers: [Mailer, Disabled] }));
  expect(loaded.get(Disabled)).toBeInstanceOf(Disabled);
});

it('starts if no work is left out', async () => {
  await expect(startAndClose(scopedOptions(), classWith(Locked('mailer')))).resolves.toBeUndefined();
  const withoutJobs = ZklModule.forRoot({ client, cronJobs: false });
  await expect(startAndClose(withoutJobs, classWith(job, Scope.REQUEST))).resolves.toBeUndefined();
});
