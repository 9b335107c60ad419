import type { Calls } from '../client/api/calls.ts';
import type { Client } from '../client/api/client.ts';
import { invalidValue, jsonCodec, toCodec, type Codec, type StandardSchema } from '../client/typed-znode/codec.ts';
import { PersistentEphemeral } from './persistent-ephemeral.ts';
import { diagnosticsOf } from './internal/internals-of.ts';
import { openMirrorWithRetry } from './internal/retry.ts';
import { childrenAmong, putSorted } from './internal/sorted-children.ts';
import { copierOf } from './service-discovery/copier.ts';
import { jsonText } from '../client/typed-znode/json-text.ts';
import { Listeners } from '../engine/shared/listeners.ts';
import { checkArguments } from '../base/options/call-arguments.ts';
import { draftJson } from '../client/typed-znode/json-draft.ts';
import { requirePath } from '../base/options/path.ts';

/** A mirror reports its buffered changes fewer than this many microtasks apart. */
const CHANGE_TICKS = 8;

/** An instance of a service. */
export interface Instance<T> {
  readonly id: string;
  readonly value: T;
}

/**
 * A view of a service's instances that is kept up to date. Its methods return the same objects
 * until the next change, which replaces all of them.
 */
export interface ServiceView<T> extends AsyncDisposable {
  /**
   * Returns the instances, sorted by id. Instances whose data fails to decode or validate are
   * omitted, and reported to the client's logger.
   */
  instances(): readonly Instance<T>[];
  /** False while the view shows the last known instances: see `Mirror.isCurrent`. */
  readonly isCurrent: boolean;
  /** Returns a random instance, or undefined if there is none. */
  pickRandom(): Instance<T> | undefined;
  /** Returns the next instance in round-robin order, or undefined if there is none. */
  pickNext(): Instance<T> | undefined;
  /**
   * Calls `callback` when the instances change. Returns a function that unsubscribes. The first
   * listener receives the list of `instances()`, and each further one a copy of its own. Copies
   * share only objects of a class that an asynchronous schema has returned.
   */
  onChange(callback: (instances: readonly Instance<T>[]) => void): () => void;
  close(): Promise<void>;
}

/**
 * A directory of the services under a path.
 *
 * Guarantees: the same as for `group`. An instance is announced again automatically after its
 * session expires.
 *
 * Not guaranteed: the same as for `group`. A picked instance may have died, so be ready to try
 * another one.
 *
 * @example
 * ```ts
 * import { createClient, ServiceDirectory } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const services = new ServiceDirectory<{ url: string }>(client, '/services');
 * await using own = services.announce('mail', 'host-1', { url: 'http://10.0.0.1' });
 * await own.ready;
 * await using mail = await services.follow('mail');
 * console.log(mail.pickRandom()?.value.url);
 * ```
 */
export class ServiceDirectory<T> {
  readonly path: string;
  readonly #client: Client;
  readonly #codec: Codec<T>;
  readonly #schema: StandardSchema<T> | undefined;

  /** @param schema - Validates the values that instances announce. Default: no validation. */
  constructor(client: Client, path: string, schema?: StandardSchema<T>) {
    checkArguments('new ServiceDirectory(client, path, schema)', undefined, arguments[3]);
    this.path = requirePath(path);
    this.#client = client;
    this.#codec = schema === undefined ? jsonCodec<T>() : toCodec(schema);
    this.#schema = schema;
  }

  /** Announces an instance until the result is closed or this process exits. */
  announce(service: string, id: string, value: T): PersistentEphemeral {
    checkArguments('announce(service, id, value)', undefined, arguments[3]);
    const path = `${this.path}/${service}/${id}`;
    const data = value === undefined ? undefined : encode(path, value, this.#schema);
    // Only the announcing process can correct a value that every view will omit.
    void this.#decode(path, new TextEncoder().encode(data));
    return new PersistentEphemeral(this.#client, path, data);
  }

  /**
   * Opens a view of a service's instances that is kept up to date. Waits while the cluster is
   * unavailable.
   */
  async follow(service: string, calls: Calls = this.#client): Promise<ServiceView<T>> {
    const path = `${this.path}/${service}`;
    const mirror = await openMirrorWithRetry(calls, path);
    const list: { readonly name: string; readonly copy: () => T }[] = [];
    const copyAll = (): readonly Instance<T>[] => list.map(({ name, copy }) => ({ id: name, value: copy() }));
    let current: readonly Instance<T>[] | undefined;
    const instances = (): readonly Instance<T>[] => (current ??= copyAll());
    let next = 0;
    const listeners = new Listeners<[() => readonly Instance<T>[]]>(diagnosticsOf(calls), 'onChange', path);
    const apply = async (paths?: readonly string[]): Promise<void> => {
      const children = childrenAmong(mirror, paths);
      const copiers = await Promise.all(children.map(async ([, node]) => node && this.#decode(node.path, node.data)));
      children.forEach(([name], at) => putSorted(list, name, copiers[at] && { name, copy: copiers[at] }));
      current = undefined;
      let calledCount = 0;
      listeners.emit(() => (calledCount++ === 0 ? instances() : copyAll()));
    };
    let applying = apply();
    const changes: (readonly string[])[] = [];
    // A burst is applied as a whole, because each call of a listener copies the list.
    const applyChanges = async (): Promise<void> => {
      for (let ticks = CHANGE_TICKS; ticks < changes.length * CHANGE_TICKS; ticks++) await Promise.resolve();
      await apply([...new Set(changes.splice(0).flat())]);
    };
    mirror.onChange(({ paths }) => {
      if (changes.push(paths) === 1) applying = applying.then(applyChanges);
    });
    await applying;
    const close = () => mirror.close();
    return {
      instances,
      get isCurrent() {
        return mirror.isCurrent;
      },
      pickRandom: () => instances()[Math.floor(Math.random() * instances().length)],
      pickNext: () => instances()[(next = (next + 1) % Math.max(1, instances().length))],
      onChange: (callback) => listeners.add((take) => callback(take())),
      close,
      [Symbol.asyncDispose]: close,
    };
  }

  /** Resolves with a function that returns copies of the value. Reports invalid data instead. */
  async #decode(path: string, data: Uint8Array | null): Promise<(() => T) | undefined> {
    try {
      return copierOf(await this.#codec.decode(data), () => outputOf(this.#schema, jsonText(data)) as T | undefined);
    } catch (err) {
      diagnosticsOf(this.#client).report(
        { event: 'invalid_data', path, err },
        `The instance ${path} is invalid, so views omit it`,
      );
      return undefined;
    }
  }
}

function encode(path: string, value: unknown, schema: StandardSchema | undefined): string {
  try {
    const { text, probes, check } = draftJson(value);
    check(probes.map((probe) => outputOf(schema, probe)));
    return text;
  } catch (cause) {
    throw invalidValue(path, 'The instance was not announced', cause);
  }
}

/** Undefined also for an asynchronous schema, because `announce` cannot wait for it. */
function outputOf(schema: StandardSchema | undefined, text: string): unknown {
  const result = schema?.['~standard']?.validate(JSON.parse(text));
  if (result === undefined) return undefined;
  if ('then' in result) return void result.catch(() => undefined);
  return result.issues === undefined ? result.value : undefined;
}
