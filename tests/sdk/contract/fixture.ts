import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { createClient, type Client, type ClientLogFields, type NodeClientOptions } from '@zkl/client-sdk';
import { createClient as createWebClient } from '@zkl/client-sdk/web';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { Cleanup } from '../../support/cleanup.ts';
import { Http2Proxy } from '../../support/http2-proxy.ts';
import { NEVER_MS, PATIENCE_MS, until } from '../../support/until.ts';

type Line = ClientLogFields & { readonly message: string };
type Resource = { readonly _destroyed?: boolean; hasRef?(): boolean };

/** With `fallback`, a proxy refuses the first stream of each client, which then uses requests. */
export const TRANSPORTS = ['direct', 'HTTP/2', 'requests', 'fallback', 'fetch'] as const;
export type Transport = (typeof TRANSPORTS)[number];

export const hasStreams = (transport: Transport): boolean => transport === 'direct' || transport === 'HTTP/2';

/** The clients of one test, which has a subtree of its own. */
export class Fixture extends Cleanup {
  readonly lines: Line[] = [];
  readonly context = new AsyncLocalStorage<string>();
  readonly #chroot = `/${randomUUID()}`;
  readonly transport: Transport;
  #endpoints: readonly string[];

  private constructor(endpoints: readonly string[], transport: Transport) {
    super();
    this.#endpoints = endpoints;
    this.transport = transport;
    this.add(() => this.context.disable());
  }

  static async create(endpoints: readonly string[], transport: Transport = 'direct'): Promise<Fixture> {
    const fixture = new Fixture(endpoints, transport);
    if (transport === 'HTTP/2' || transport === 'fallback') {
      const proxy = await Http2Proxy.start(endpoints[0]!, { forwardsStreams: transport === 'HTTP/2' });
      fixture.#endpoints = [fixture.use(proxy).address];
    }
    await fixture.client({ chroot: '/' }).create(fixture.#chroot);
    return fixture;
  }

  /** By default no timeout passes, so a test that wrongly waits for one fails. */
  client(options: Partial<NodeClientOptions> = {}, below = ''): Client {
    const write = (fields: ClientLogFields, message: string): void => void this.lines.push({ ...fields, message });
    return this.use(
      (this.transport === 'fetch' ? createWebClient : createClient)({
        endpoints: this.#endpoints,
        chroot: this.#chroot + below,
        discover: false,
        timeoutMs: PATIENCE_MS,
        sessionTimeoutMs: 2 * PATIENCE_MS,
        drainTimeoutMs: NEVER_MS,
        logger: { info: write, warn: write },
        ...(this.transport === 'requests' && { stream: false }),
        ...options,
      }),
    );
  }

  async proxy(): Promise<TcpProxy> {
    return this.use(await TcpProxy.start(this.#endpoints[0]!));
  }

  logged(event: string): Promise<Line> {
    return until(event, () => this.lines.find((line) => line.event === event));
  }

  /** Runs `use`, freezes the server, and waits until the client would let the process exit. */
  async expectIdle(
    use: (client: Client, isHolding: () => boolean) => Promise<unknown>,
    options: Partial<NodeClientOptions> = {},
  ): Promise<void> {
    const proxy = await this.proxy();
    const resources: Resource[] = [];
    const hook = createHook({
      init: (_id, type, _trigger, resource) => {
        if (/^(Timeout|TCPWRAP)$/.test(type) && this.context.getStore() === 'traced') resources.push(resource);
      },
    }).enable();
    this.add(() => hook.disable());
    const isHolding = (): boolean => resources.some((each) => each._destroyed !== true && each.hasRef?.() === true);
    const client = this.client({ endpoints: [proxy.address], ...options });
    await this.context.run('traced', async () => {
      await use(client, isHolding);
      proxy.freeze();
      // Starts a poll that gets no response.
      void client.state;
    });
    await until('no timer or socket to hold the process', () => resources.length > 0 && !isHolding(), PATIENCE_MS / 2);
    proxy.thaw();
  }
}
