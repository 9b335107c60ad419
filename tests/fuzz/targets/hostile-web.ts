import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { create, toBinary } from '@bufbuild/protobuf';
import {
  AttachResponseSchema,
  ExchangeRequestSchema,
  GetRequestSchema,
  GetResponseSchema,
  SessionService,
  ZnodeService,
} from '@zkl/protocol';
import * as fc from 'fast-check';
import type { Channel } from '../../../packages/client-sdk/src/transport/channel/channel.ts';
import { openFetchChannel } from '../../../packages/client-sdk/src/transport/fetch/fetch-channel.ts';
import { must, type FuzzTarget } from '../engine/target.ts';

const SETTLES_MS = 3_000;
const STATUS = [200, 200, 200, 400, 404, 503] as const;

/**
 * A fake HTTP server that responds with the current fuzz input, and a fetch channel connected to
 * it.
 */
class HostileWeb {
  status = 200;
  body: Uint8Array = new Uint8Array(0);
  readonly #server: Server = createServer((request, response) => {
    request.resume().on('end', () => {
      response.writeHead(this.status, { 'content-type': request.headers['content-type'] ?? '' });
      response.end(this.body);
    });
  });
  channel: Channel | undefined;

  async start(): Promise<this> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    const { port } = this.#server.address() as AddressInfo;
    this.channel = openFetchChannel({ url: `http://127.0.0.1:${port}`, messageBytesMax: 65_536 });
    return this;
  }

  async close(): Promise<void> {
    this.channel?.close();
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

let server: Promise<HostileWeb> | undefined;

const KINDS: ReadonlySet<string> = new Set(['answer', 'refused', 'garbled', 'lost', 'unimplemented', 'ended']);

const framed = (flags: number, message: Uint8Array): Uint8Array => {
  const head = new Uint8Array([flags, 0, 0, 0, 0]);
  new DataView(head.buffer).setUint32(1, message.byteLength);
  return new Uint8Array([...head, ...message]);
};
const reply = toBinary(GetResponseSchema, create(GetResponseSchema, { data: new Uint8Array([1]) }));
const answers = new Uint8Array([
  ...framed(0, toBinary(AttachResponseSchema, create(AttachResponseSchema, { welcome: { layout: 1 } }))),
  ...framed(2, new TextEncoder().encode('{"error":{"code":"not_found","message":"no"}}')),
]);

const hostileWeb: FuzzTarget = {
  name: 'client-hostile-web',
  covers: ['packages/client-sdk/src/transport/fetch/fetch-channel.ts'],
  // The first byte selects a unary call or a stream, and the HTTP status of the response.
  valid: fc.nat(2 * STATUS.length - 1).map((which) => new Uint8Array([which, ...(which % 2 === 0 ? reply : answers)])),
  ...{ inputBytesMax: 4_096, runs: 24, timeMsMax: SETTLES_MS, sharesProcess: true },
  run: async (input) => {
    const web = await (server ??= new HostileWeb().start());
    const which = input[0] ?? 0;
    web.body = input.slice(1);
    web.status = STATUS[(which >> 1) % STATUS.length]!;
    const end = await new Promise<{ readonly kind: string }>((resolve) => {
      const channel = web.channel!;
      if (which % 2 === 0) channel.unary(ZnodeService.method.get, create(GetRequestSchema), 1_000, resolve);
      else
        channel.serverStream!(SessionService.method.exchange, create(ExchangeRequestSchema), () => undefined, resolve);
    });
    must(KINDS.has(end.kind), `an end of no known kind: ${end.kind}`);
    return end.kind;
  },
  close: async () => {
    const open = server;
    server = undefined;
    await (await open)?.close();
  },
};

/** The fuzz target for a browser client whose server sends arbitrary responses. */
export const hostileWebTargets: readonly FuzzTarget[] = [hostileWeb];
