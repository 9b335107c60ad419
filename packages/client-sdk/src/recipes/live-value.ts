import type { Client } from '../client/api/client.ts';
import type { CallOptions } from '../base/api/call-options.ts';
import type { Watch } from '../base/api/watch.ts';
import { isZklError, makeError, type ZklError } from '../base/api/zkl-error.ts';
import { badArguments, onlyKnown, integerOption } from '../base/options/validate.ts';
import { requirePath } from '../base/options/path.ts';
import { dispose, joinSignals } from '../base/signals/join-signals.ts';
import { checkArguments, checkCallOptions, checkClient } from '../base/options/call-arguments.ts';
import { convert, toCodec, type Codec, type StandardSchema } from '../client/typed-znode/codec.ts';
import { TIMEOUT_MS_MAX } from '../engine/shared/resolve-options.ts';
import { diagnosticsOf, drainOf, internalsOf } from './internal/internals-of.ts';
import { pause } from './internal/retry.ts';
import { TypedWatch, type TypedEvent } from '../client/typed-znode/typed-watch.ts';
import type { UpdateResult } from '../client/typed-znode/typed-node.ts';
import { LiveWriter } from './live-value/live-writer.ts';
import { ProtectedValue } from './live-value/defensive-copy.ts';
import { closedError } from '../engine/work/shutdown-drain.ts';
import { outsideTasks } from '../engine/work/async-task-context.ts';
import { Listeners } from '../engine/shared/listeners.ts';

/** The delay before a watch that failed is started again, in milliseconds. */
const REWATCH_MS = 1_000;

/** Options of {@link liveValue}. */
export interface LiveValueOptions<T> {
  /** A Standard Schema (Zod, Valibot, ArkType) for JSON data, or a codec such as `textCodec`. */
  readonly schema: StandardSchema<T> | Codec<T>;
  /** The value while the znode does not exist. */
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
  /**
   * The last valid value, or the default. Reading it sends no request.
   *
   * An edit of it never throws, and is undone and reported at the next read. Comparing takes time,
   * so a value with over 500 fields or 1,000 elements is checked at most once a second. Instances
   * of your own classes cannot be copied, so edits of them stay.
   */
  readonly value: T;
  /** Whether changes are being received: see `Mirror.isCurrent`. */
  readonly isCurrent: boolean;
  /** Set while `value` is not that of the znode: `INVALID_VALUE`, or a refusal like `NO_AUTH`. */
  readonly error: ZklError | undefined;
  /**
   * Calls `callback` after each valid change. Returns a function that unsubscribes. An exception of
   * the callback goes to the client's logger, and the value stays up to date.
   *
   * Values are compared with `===`, so a repeated string, number or boolean is skipped, but every
   * valid write of an object is reported.
   */
  onChange(callback: (value: T, previous: T) => void): () => void;
  /**
   * Changes the value without losing a concurrent change, as `TypedNode.update` does. `fn` gets the
   * stored value, or the default if the znode is missing or empty, and may edit and return it. It
   * is called again if another writer was faster. Missing parents are created. While `isCurrent`,
   * `value` shows the write when this resolves.
   *
   * @throws any error of `fn`; {@link ZklError} `INVALID_VALUE` if the stored data are invalid, or
   *   the result is invalid or would not be read back; and the common errors.
   */
  update(fn: (value: T) => T | Promise<T>, options?: CallOptions): Promise<UpdateResult<T>>;
  /** Stops the updates. `value` stays readable. */
  close(): Promise<void>;
}

/**
 * Follows the value of a znode without validating it. With `jsonCodec()`, the value has the type of
 * the default, unless that is null, undefined or empty. See the other signature for the guarantees.
 */
export function liveValue<T, C>(
  client: Client,
  path: string,
  options: Omit<LiveValueOptions<unknown>, 'schema' | 'default'> & { readonly schema: Codec<C>; readonly default: T } &
    // Only a codec of `unknown` matches: the first test excludes `any`.
    (0 extends 1 & C ? never : unknown extends C ? unknown : never),
): Promise<LiveValue<[T] extends [null | undefined | never[] | Record<string, never>] ? unknown : T>>;
/**
 * Follows the value of a znode, which does not have to exist. Resolves once it has been read, and
 * waits for as long as the cluster is unavailable.
 *
 * Guarantees: `value` is always valid. It is the znode's last valid value, or the default while the
 * znode does not exist. Changes arrive in order. During an outage the last value stays.
 *
 * Not guaranteed: that all processes see a change at the same moment.
 *
 * @throws the reason of `options.signal`; {@link ZklError} `BAD_ARGUMENTS`, `CLIENT_CLOSED`,
 *   `INVALID_VALUE` if the stored data are invalid, and refusals such as `NO_AUTH`.
 */
export function liveValue<T>(client: Client, path: string, options: LiveValueOptions<T>): Promise<LiveValue<T>>;
export async function liveValue<T>(client: Client, path: string, options: LiveValueOptions<T>): Promise<LiveValue<T>> {
  const { signal, waitMs } = resolveArguments(client, path, options, arguments[3]);
  const onError = errorHandlerOf(client, path, options.onError);
  const { fallback, decode, writer } = createAccess(client, path, options);
  let current = fallback;
  const listeners = new Listeners<[value: T, previous: T]>(diagnosticsOf(client), 'onChange', path);
  const closing = new AbortController();
  const loaded = Promise.withResolvers<void>();
  const { wake, next } = createNotifier();
  let [zxid, isStarting] = [-1n, true];
  let watch: Watch | undefined;

  function report(err: ZklError): void {
    live.error = err;
    onError(err);
  }

  function apply({ value = fallback, error }: TypedEvent<ProtectedValue<T>>): void {
    if (error !== undefined) return report(error);
    const previous = current;
    [current, live.error] = [value, undefined];
    if (value === previous || value.original === previous.original) return;
    listeners.emit(value.read(), previous.readUnedited());
  }

  async function untilShown(written: UpdateResult<T>): Promise<UpdateResult<T>> {
    while (zxid < written.zxid && watch?.isCurrent === true) await next();
    if (zxid < written.zxid) await readIfOverdue(client, path, decode, apply);
    return written;
  }

  /** Watches the znode until the application stops it, and then rejects with the reason. */
  async function follow(): Promise<never> {
    using either = joinSignals([signal, closing.signal]);
    for (;;) {
      try {
        watch = client.watch(path, { snapshot: true, data: true, signal: either.signal });
        using replaced = closeIfReplaced(client, path, watch);
        for await (const event of new TypedWatch(watch, decode)) {
          if (isStarting && zxid < 0n && event.error !== undefined)
            await refuseStart(client, path, event.error, either.signal);
          apply(event);
          zxid = event.zxid;
          loaded.resolve();
          wake();
        }
        throw replaced.error ?? closedError();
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
  const live: LiveValue<T> & { error: ZklError | undefined } = {
    get value() {
      return current.read();
    },
    error: undefined,
    get isCurrent() {
      return zxid >= 0n && watch?.isCurrent === true;
    },
    onChange: (callback) => listeners.add(callback),
    update: async (fn, call = {}, extra?: unknown) => untilShown(await writer.update(fn, call, extra)),
    close,
    [Symbol.asyncDispose]: close,
  };
  outsideTasks(follow).catch(loaded.reject);
  await atMost(waitMs, loaded.promise);
  isStarting = false;
  return live;
}

/**
 * Closes the watch if the cluster has started empty, so that the live value reports that. Its next
 * watch begins with a snapshot, which clears the error once the data are back.
 */
function closeIfReplaced(client: Client, path: string, watch: Watch): Disposable & { error?: ZklError } {
  const listeners = internalsOf(client).caller?.clusterAccess.clusterUuids.onUnrelated;
  const result: Disposable & { error?: ZklError } = { [dispose]: () => void listeners?.delete(onUnrelated) };
  function onUnrelated(message: string): void {
    result.error = makeError({ code: 'CLUSTER_REPLACED', message, outcome: 'rejected', retryable: true, path });
    watch.close();
  }
  listeners?.add(onUnrelated);
  return result;
}

/**
 * Rejects invalid data at the start, where the default would undo a setting that the running
 * instances still have. A znode that has never had data, such as a parent, holds no setting.
 */
async function refuseStart(
  client: Client,
  path: string,
  { message, cause }: ZklError,
  signal: AbortSignal,
): Promise<void> {
  const { version = 0, dataLength = 0 } = (await client.exists(path, { signal })) ?? {};
  if (version === 0 && dataLength === 0) return;
  throw makeError({
    code: 'INVALID_VALUE',
    message: `The live value ${path} cannot start. ${message.replace('INVALID_VALUE: ', '')}`,
    hint: 'Store a valid value with put, or delete the znode to use the default',
    outcome: 'rejected',
    path,
    cause,
  });
}

function atMost(waitMs: number, promise: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = waitMs === Infinity ? undefined : setTimeout(resolve, waitMs);
    void promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** A shutdown ends the watch at its timeout, but a late function must still see its own writes. */
async function readIfOverdue<T>(
  client: Client,
  path: string,
  decode: (data: Uint8Array | null) => Promise<T>,
  apply: (event: TypedEvent<T>) => void,
): Promise<void> {
  if (!drainOf(client).isOverdue) return;
  try {
    const { data, zxid } = await client.get(path);
    apply({ value: await decode(data), zxid });
  } catch {
    // The write has succeeded, and `isCurrent` is false.
  }
}

function errorHandlerOf(client: Client, path: string, onError?: (error: ZklError) => void): (error: ZklError) => void {
  const diagnostics = diagnosticsOf(client);
  if (onError !== undefined) return diagnostics.guard('onError', onError, path);
  const what = `The live value ${path} keeps its previous value or its default`;
  return (err) => diagnostics.report({ event: 'live_value_failed', path, err }, what);
}

/** How a live value reads and writes the data of its znode. */
interface Access<T> {
  readonly fallback: ProtectedValue<T>;
  readonly decode: (data: Uint8Array | null) => Promise<ProtectedValue<T>>;
  readonly writer: LiveWriter<T>;
}

function createAccess<T>(client: Client, path: string, options: LiveValueOptions<T>): Access<T> {
  requirePath(path);
  const codec = toCodec(options.schema);
  const onEdit = editReporterOf(client, path);
  const fallback = new ProtectedValue(options.default, onEdit);
  const writer = new LiveWriter(client, path, codec, fallback.original);
  const decode = (data: Uint8Array | null): Promise<ProtectedValue<T>> =>
    convert(path, 'The data cannot be decoded', async () => {
      const value = await codec.decode(data);
      return value === undefined ? fallback : new ProtectedValue(value, onEdit);
    });
  return { fallback, decode, writer };
}

/** Reports only the first edit, because a request handler would repeat it for every request. */
function editReporterOf(client: Client, path: string): () => void {
  let isReported = false;
  return () => {
    if (isReported) return;
    isReported = true;
    const what = `An edit of the live value ${path} was undone. Edit a copy, or store the change with update(fn)`;
    diagnosticsOf(client).report({ event: 'live_value_edited', path }, what);
  };
}

function resolveArguments<T>(
  client: Client,
  path: string,
  options: LiveValueOptions<T>,
  extra: unknown,
): Pick<LiveValueOptions<T>, 'signal'> & { readonly waitMs: number } {
  checkClient('liveValue', client, 'watch');
  checkArguments('liveValue(client, path, options)', options, extra);
  if (typeof options !== 'object' || options === null || !('default' in options))
    throw badArguments('liveValue needs a schema and a default', 'Pass { schema, default } after the path', path);
  onlyKnown('liveValue', options, ['schema', 'default', 'defaultAfterMs', 'onError', 'signal']);
  const { signal } = options;
  checkCallOptions('liveValue', { signal }, []);
  const waitMs = integerOption('defaultAfterMs', options.defaultAfterMs, 0, TIMEOUT_MS_MAX, Infinity);
  return { ...options, waitMs };
}

/** `next` resolves at the following call of `wake`. */
function createNotifier(): { readonly wake: () => void; readonly next: () => Promise<void> } {
  let changed = Promise.withResolvers<void>();
  const wake = (): void => {
    changed.resolve();
    changed = Promise.withResolvers<void>();
  };
  return { wake, next: () => changed.promise };
}
