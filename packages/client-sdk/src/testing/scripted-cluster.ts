import os from 'node:os';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import {
  AttachRequestSchema,
  AttachResponseSchema,
  ErrorDetailSchema,
  Outcome,
  type ExchangeRequest,
} from '@zkl/protocol/lean';
import { ERROR_CODES, type ErrorCode, type Reply } from '@zkl/wire';
import { onTestFinished, vi } from 'vitest';
import type { ClientLogFields, ClientOptions } from '../base/api/client-options.ts';
import { isZklError } from '../base/api/zkl-error.ts';
import type { Client } from '../client/api/client.ts';
import type { SessionOptions } from '../client/api/session.ts';
import { createClientOver } from '../client/create-client-over.ts';
import type { ZklClient } from '../client/zkl-client.ts';
import type { ZklSession } from '../client/session/zkl-session.ts';
import type { Channel, ChannelStream, StreamListener } from '../transport/channel/channel.ts';
import { advance, ScriptedStream, ZXID } from './scripted-stream.ts';

const MEMBERS = [1, 2].map((serverId) => ({ serverId, address: `127.0.0.1:${serverId}` }));

/**
 * Two servers without a network, for tests that need replies and failures in an exact order. They
 * complete handshakes and unary calls, and the test sends everything else.
 */
class ScriptedCluster {
  readonly streams: ScriptedStream[] = [];
  /** The method of every unary call so far. */
  readonly calls: string[] = [];
  /** By method, how unary calls fail. */
  readonly failures: Record<string, ErrorCode | 'silent' | undefined> = {};
  view = { leaderId: 1, epoch: 1, history: new Uint8Array(16).fill(1), parentHistory: new Uint8Array(0) };
  supportsAwaitTurn = true;
  supportsCreateWithContainers = false;
  /** Replaces the handshake of new streams. */
  onHello: ((stream: ScriptedStream) => void) | undefined;
  #opened = Promise.withResolvers<void>();

  /** The newest stream. */
  get stream(): ScriptedStream {
    return this.streams.at(-1)!;
  }

  /** Resolves when the client opens its next stream. */
  get opened(): Promise<void> {
    return this.#opened.promise;
  }

  /** Lets the client send its calls, replies on the newest stream, and lets the client react. */
  async reply(...replies: readonly Reply[]): Promise<void> {
    await advance();
    this.stream.sendReplies(...replies);
    await advance();
  }

  /** Like `reply`, but the stream is lost. */
  async cut(): Promise<void> {
    await advance();
    this.stream.end();
    await advance();
  }

  /** New streams stay in their handshake until `resume`. */
  pause(): void {
    this.onHello = () => undefined;
  }

  async resume(): Promise<void> {
    this.onHello = undefined;
    this.#welcome(this.stream);
    await advance();
  }

  channel(serverId: number): Channel {
    return {
      aliveAtMs: 0,
      transferAtMs: -Infinity,
      unary: (method, _request, _timeoutMs, onResult) => {
        this.calls.push(method.name);
        const code = this.failures[method.name];
        const header = { serverId, ...this.view };
        const message = create(method.output, { ...header, header, members: MEMBERS } as never);
        if (code !== 'silent') queueMicrotask(() => onResult(code ? refusalOf(code) : { kind: 'answer', message }));
        return () => false;
      },
      openStream: (_method, listener) => this.#attach(serverId, listener),
      serverStream: (_method, request, onMessage, onEnd) => {
        const { operations } = request as unknown as ExchangeRequest;
        const stream = new ScriptedStream(serverId, { onResponse: (response) => onMessage(response as never), onEnd });
        stream.receive(operations);
        this.#add(stream);
        setImmediate(() => {
          this.#welcome(stream);
          if (operations.length === 0) stream.end();
        });
        return () => void (stream.isClosed = true);
      },
      probe: () => undefined,
      close: () => undefined,
    };
  }

  #attach(serverId: number, listener: StreamListener): ChannelStream {
    const stream = new ScriptedStream(serverId, {
      ...listener,
      onResponse: (response) => listener.onMessage(toBinary(AttachResponseSchema, response)),
    });
    this.#add(stream);
    setImmediate(() => (this.onHello ? this.onHello(stream) : this.#welcome(stream)));
    return {
      send: (bytes) => {
        const { hello, operations, ping } = fromBinary(AttachRequestSchema, bytes);
        stream.hello ??= hello;
        if (ping > 0n) stream.lastPing = ping;
        stream.receive(operations);
        return !stream.isFull;
      },
      defer: (callback) => void setImmediate(callback),
      close: () => void (stream.isClosed = true),
    };
  }

  #add(stream: ScriptedStream): void {
    this.streams.push(stream);
    this.#opened.resolve();
    this.#opened = Promise.withResolvers<void>();
  }

  #welcome(stream: ScriptedStream): void {
    const header = { serverId: stream.serverId, ...this.view };
    const { supportsAwaitTurn, supportsCreateWithContainers } = this;
    stream.send({ welcome: { layout: 1, header, supportsAwaitTurn, supportsCreateWithContainers } });
  }
}

function refusalOf(code: ErrorCode) {
  const detail = create(ErrorDetailSchema, { code, outcome: Outcome.REJECTED, retryable: ERROR_CODES[code].retryable });
  return { kind: 'refused', code: '', message: '', detail } as const;
}

/** Starts fake timers, and a client that begins at server 1. Both end with the test. */
export function startScripted(options: Partial<ClientOptions> = {}) {
  vi.useFakeTimers({ now: 0 });
  // A session would take real time that passes for system sleep.
  const uptime = vi.spyOn(os, 'uptime').mockImplementation(() => Date.now() / 1_000);
  const cluster = new ScriptedCluster();
  const events: string[] = [];
  const log = ({ event }: ClientLogFields): void => void events.push(event);
  const client = createClientOver(({ url }) => cluster.channel(Number(new URL(url).port)), {
    endpoints: [MEMBERS[0]!.address],
    logger: { info: log, warn: log },
    ...options,
  }) as ZklClient;
  onTestFinished(async () => {
    const closing = track(client.close());
    for (let seconds = 0; seconds < 10 && closing.status === 'pending'; seconds++) await advance(1_000);
    uptime.mockRestore();
    vi.useRealTimers();
  });
  return { cluster, client, events };
}

/** Like `startScripted`, with a session whose stream is the newest. */
export async function startScriptedSession(options: SessionOptions = {}, grantedMs = options.timeoutMs ?? 10_000) {
  const { cluster, client, events } = startScripted();
  const opening = client.session(options);
  await cluster.opened;
  await cluster.reply({ kind: 'sessionOpened', zxid: ZXID, session: ZXID, timeoutMs: grantedMs });
  return { cluster, client, events, session: (await opening) as ZklSession };
}

export interface Tracked {
  /** `pending`, `resolved`, or the error's code and outcome, such as `TIMEOUT unknown`. */
  status: string;
  error?: unknown;
}

/** Makes the state of a promise readable, so that a test fails instead of waiting for ever. */
export function track(promise: Promise<unknown> | undefined): Tracked {
  const tracked: Tracked = { status: 'pending' };
  Promise.resolve(promise).then(
    () => (tracked.status = 'resolved'),
    (error: unknown) => {
      tracked.status = isZklError(error) ? `${error.code} ${error.outcome}` : String(error);
      tracked.error = error;
    },
  );
  return tracked;
}

/** Starts a watch, and tracks a loop's wait for its first event. */
export function trackWatch(via: Pick<Client, 'watch'>, path: string) {
  const watch = via.watch(path);
  return Object.assign(track(watch[Symbol.asyncIterator]().next()), { watch });
}

/** Tracks a call that the test can abort. */
export function trackAbortable(call: (options: { signal: AbortSignal }) => Promise<unknown> | undefined) {
  const controller = new AbortController();
  const abort = (): Promise<void> => {
    controller.abort();
    return advance();
  };
  return Object.assign(track(call({ signal: controller.signal })), { abort });
}
