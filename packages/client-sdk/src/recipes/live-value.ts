/**
 * A typed value, such as a configuration or feature flags, that is kept up to date in memory.
 *
 * Guarantees: `value` is always valid. It is the znode's last valid value, or the default while the
 * znode does not exist. Changes arrive in order. During an outage the last value stays.
 *
 * Not guaranteed: that all processes see a change at the same moment, or that they agree while the
 * znode is invalid: a process that starts then has the default.
 */
import type { Client } from '../client/api/client.js';
import type { CallOptions } from '../base/api/call-options.js';
import type { Watch } from '../base/api/watch.js';
import { isZklError, type ZklError } from '../base/api/zkl-error.js';
import { badArguments, onlyKnown, show, wholeNumber } from '../base/options/validate.js';
import { joinSignals } from '../base/signals/join-signals.js';
import { withResolvers } from '../base/signals/with-resolvers.js';
import { checkCallOptions, checkClient } from '../base/options/call-arguments.js';
import { convert, toCodec, type Codec, type StandardSchema } from '../client/typed-znode/codec.js';
import { TIMEOUT_MS_MAX } from '../engine/shared/resolve-options.js';
import { internalsOf, pause } from './internal/lasting.js';
import { TypedWatch, type TypedEvent } from '../client/typed-znode/typed-watch.js';
import { closedError } from './internal/until-aborted.js';

/** The delay before a watch that failed is started again, in milliseconds. */
const REWATCH_MS = 1_000;

/** Options of {@link liveValue}. */
export interface LiveValueOptions<T> {
  /** A Standard Schema (Zod, Valibot, ArkType) for JSON data, or a codec such as `textCodec`. */
  readonly schema: StandardSchema<T> | Codec<T>;
  /** The value while the znode does not exist, or has had no valid data yet. */
  readonly default: T;
  /**
   * Resolves with the default if the cluster has not responded after this many milliseconds, so
   * that a service can start during an outage. Default: wait for the cluster.
   */
  readonly defaultAfterMs?: number | undefined;
  /** Receives each new {@link LiveValue.error}. Default: the client's `logger`, or a warning. */
  readonly onError?: ((error: ZklError) => void) | undefined;
  /** Stops the updates. If the call is still waiting, it rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The result of {@link liveValue}. It keeps the process alive until it or its client is closed. */
export interface LiveValue<T> extends AsyncDisposable {
  /** The last valid value, or the default. Reading it sends no request. */
  readonly value: T;
  /** Whether changes are being received: see `Mirror.isCurrent`. */
  readonly isCurrent: boolean;
  /** Set while `value` is not that of the znode: `INVALID_VALUE`, or a refusal like `NO_AUTH`. */
  readonly error: ZklError | undefined;
  /**
   * Calls `callback` after each valid change. Returns a function that unsubscribes. An exception of
   * the callback becomes an unhandled rejection, and the value stays up to date.
   */
  onChange(callback: (value: T, previous: T) => void): () => void;
  /**
   * Validates and writes a value, and creates missing parents. While `isCurrent`, `value` shows the
   * write when this resolves.
   *
   * @throws {@link ZklError} `INVALID_VALUE`, and the common errors.
   */
  set(value: T, options?: CallOptions): Promise<void>;
  /** Stops the updates. `value` stays readable. */
  close(): Promise<void>;
}

/**
 * Follows the value of a znode, which does not have to exist. Resolves once it has been read, and
 * waits for as long as the cluster is unavailable.
 *
 * @throws the reason of `options.signal`; {@link ZklError} `BAD_ARGUMENTS`, `CLIENT_CLOSED`, and
 *   refusals such as `NO_AUTH`.
 */
export async function liveValue<T>(client: Client, path: string, options: LiveValueOptions<T>): Promise<LiveValue<T>> {
  checkClient('liveValue', client, 'watch');
  const { signal, onError, waitMs } = resolveOptions(path, options);
  const codec = toCodec(options.schema);
  const node = client.node(path, codec);
  const decode = (data: Uint8Array | null) => convert(path, 'The data cannot be decoded', () => codec.decode(data));
  const callbacks = new Set<(value: T, previous: T) => void>();
  const closing = new AbortController();
  const loaded = withResolvers<void>();
  const { wake, next } = createNotifier();
  let [zxid, isStarting] = [-1n, true];
  let watch: Watch | undefined;

  function report(err: ZklError): void {
    live.error = err;
    if (onError !== undefined) return detached(() => onError(err));
    const what = `The live value ${path} keeps its previous value`;
    internalsOf(client).diagnostics?.alert({ event: 'live_value_failed', path, err }, what);
  }

  function apply({ value = options.default, error }: TypedEvent<T>): void {
    if (error !== undefined) return report(error);
    const previous = live.value;
    [live.value, live.error] = [value, undefined];
    if (value !== previous) for (const callback of [...callbacks]) detached(() => callback(value, previous));
  }

  /** Watches the znode until the application stops it, and then rejects with the reason. */
  async function follow(): Promise<never> {
    using either = joinSignals([signal, closing.signal]);
    for (;;) {
      try {
        watch = client.watch(path, { snapshot: true, data: true, signal: either.signal });
        for await (const event of new TypedWatch(watch, decode)) {
          apply(event);
          zxid = event.zxid;
          loaded.resolve();
          wake();
        }
        throw closedError();
      } catch (error) {
        wake();
        either.signal.throwIfAborted();
        if (isStarting || !isZklError(error) || error.code === 'CLIENT_CLOSED') throw error;
        if (live.error?.code !== error.code) report(error);
        await pause(either.signal, REWATCH_MS);
      }
    }
  }

  const close = (): Promise<void> => Promise.resolve(closing.abort());
  const live: LiveValue<T> & { value: T; error: ZklError | undefined } = {
    value: options.default,
    error: undefined,
    get isCurrent() {
      return zxid >= 0n && watch?.isCurrent === true;
    },
    onChange(callback) {
      const own = (value: T, previous: T): void => callback(value, previous);
      callbacks.add(own);
      return () => callbacks.delete(own);
    },
    async set(value, call) {
      const written = await node.put(value, call);
      while (zxid < written.zxid && watch?.isCurrent === true) await next();
    },
    close,
    [Symbol.asyncDispose]: close,
  };
  const timer = waitMs === Infinity ? undefined : setTimeout(loaded.resolve, waitMs);
  follow().catch(loaded.reject);
  await loaded.promise.finally(() => clearTimeout(timer));
  isStarting = false;
  return live;
}

function resolveOptions<T>(
  path: string,
  options: LiveValueOptions<T>,
): Pick<LiveValueOptions<T>, 'signal' | 'onError'> & { readonly waitMs: number } {
  if (typeof options !== 'object' || options === null || !('default' in options))
    throw badArguments('liveValue needs a schema and a default', 'Pass { schema, default } after the path', path);
  onlyKnown('liveValue', options, ['schema', 'default', 'defaultAfterMs', 'onError', 'signal']);
  const { signal, onError } = options;
  checkCallOptions('liveValue', { signal }, []);
  if (onError !== undefined && typeof onError !== 'function')
    throw badArguments(`Invalid onError: ${show(onError)}`, 'Pass a function');
  const waitMs = wholeNumber('defaultAfterMs', options.defaultAfterMs, 0, TIMEOUT_MS_MAX, Infinity);
  return { ...options, waitMs };
}

/** `next` resolves at the following call of `wake`. */
function createNotifier(): { readonly wake: () => void; readonly next: () => Promise<void> } {
  let changed = withResolvers<void>();
  const wake = (): void => {
    changed.resolve();
    changed = withResolvers<void>();
  };
  return { wake, next: () => changed.promise };
}

/** Calls the application's function. Its exception becomes an unhandled rejection. */
function detached(callback: () => void): void {
  void new Promise((resolve) => resolve(callback()));
}
