import { Inject } from '@nestjs/common';
import type { Client } from '@zkl/client-sdk';

/** The token of the client. */
export const ZKL_CLIENT = Symbol('ZKL_CLIENT');

/**
 * Injects the client of the cluster.
 *
 * @example
 * ```ts
 * import { InjectClient } from '@zkl/nestjs';
 * import type { Client } from '@zkl/client-sdk';
 *
 * class Settings {
 *   constructor(@InjectClient() readonly client: Client) {}
 * }
 * ```
 */
export const InjectClient = (): ReturnType<typeof Inject> => Inject(ZKL_CLIENT);

/** Where decorated objects have the client. */
const client = Symbol('the client of @zkl/nestjs');

/** Lets Nest give the client to all objects of a class, whatever their scope. */
export function giveClient(prototype: object): void {
  if (client in prototype) return;
  Object.defineProperty(prototype, client, { value: undefined, writable: true });
  InjectClient()(prototype, client);
}

/** @throws when the object was not made by Nest. */
export function clientOf(instance: unknown, method: string): Client {
  const given = (instance as { readonly [client]?: Client } | undefined)?.[client];
  if (given === undefined) {
    throw new Error(
      `${method} was called on an object that has no zkl client: let Nest create the object, and import ZklModule`,
    );
  }
  return given;
}
