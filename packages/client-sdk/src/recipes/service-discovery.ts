/**
 * Service discovery: instances announce their addresses, and callers pick an instance.
 *
 * Guarantees: the same as for `group`. An instance is announced again automatically after its
 * session expires.
 *
 * Not guaranteed: the same as for `group`. A picked instance may have died, so be ready to try
 * another one.
 */
import type { Calls } from '../client/api/calls.js';
import type { Client } from '../client/api/client.js';
import { jsonCodec, toCodec, type StandardSchema } from '../client/typed-znode/codec.js';
import { PersistentEphemeral } from './persistent-ephemeral.js';

/** An instance of a service. */
export interface Instance<T> {
  readonly id: string;
  readonly value: T;
}

/** A view of a service's instances that is kept up to date. */
export interface ServiceView<T> extends AsyncDisposable {
  /**
   * Returns the instances, sorted by id. Instances whose data fails to decode or validate are
   * omitted.
   */
  instances(): readonly Instance<T>[];
  /** False while the view shows the last known instances: see `Mirror.isCurrent`. */
  readonly isCurrent: boolean;
  /** Returns a random instance, or undefined if there is none. */
  pickRandom(): Instance<T> | undefined;
  /** Returns the next instance in round-robin order, or undefined if there is none. */
  pickNext(): Instance<T> | undefined;
  /** Calls `callback` when the instances change. Returns a function that unsubscribes. */
  onChange(callback: (instances: readonly Instance<T>[]) => void): () => void;
  close(): Promise<void>;
}

/**
 * A directory of the services under a path. The header of `recipes/service-discovery.ts` lists its
 * guarantees.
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
  readonly #schema: StandardSchema<T> | undefined;

  /** @param schema - Validates the values that instances announce. Default: no validation. */
  constructor(client: Client, path: string, schema?: StandardSchema<T>) {
    this.#client = client;
    this.path = path;
    this.#schema = schema;
  }

  /** Announces an instance until the result is closed or this process exits. */
  announce(service: string, id: string, value: T): PersistentEphemeral {
    return new PersistentEphemeral(this.#client, `${this.path}/${service}/${id}`, JSON.stringify(value));
  }

  /** Opens a view of a service's instances that is kept up to date. */
  async follow(service: string, calls: Calls = this.#client): Promise<ServiceView<T>> {
    const path = `${this.path}/${service}`;
    const codec = this.#schema === undefined ? jsonCodec<T>() : toCodec(this.#schema);
    const mirror = await calls.mirror(path);
    let instances: readonly Instance<T>[] = [];
    let next = 0;
    const callbacks = new Set<(instances: readonly Instance<T>[]) => void>();
    const read = async (): Promise<void> => {
      const all = await Promise.all(
        mirror.children(path).map(async (id) => {
          try {
            return [{ id, value: await codec.decode(mirror.get(`${path}/${id}`)?.data ?? null) }];
          } catch {
            return [];
          }
        }),
      );
      instances = all.flat();
    };
    let reading = read();
    mirror.onChange(() => {
      reading = reading.then(read);
      // Outside the chain of reads, which a callback that throws would otherwise end for good.
      void reading.then(() => {
        for (const callback of [...callbacks]) callback(instances);
      });
    });
    await reading;
    const close = () => mirror.close();
    return {
      instances: () => instances,
      get isCurrent() {
        return mirror.isCurrent;
      },
      pickRandom: () => instances[Math.floor(Math.random() * instances.length)],
      pickNext: () => instances[(next = (next + 1) % Math.max(1, instances.length))],
      onChange: (callback) => {
        const own = (all: readonly Instance<T>[]): void => callback(all);
        callbacks.add(own);
        return () => callbacks.delete(own);
      },
      close,
      [Symbol.asyncDispose]: close,
    };
  }
}
