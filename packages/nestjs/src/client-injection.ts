import { Inject, Optional, type InjectionToken } from '@nestjs/common';
import type { Client } from '@zkl/client-sdk';

/** The injection token of the zkl client. */
export const ZKL_CLIENT = Symbol('ZKL_CLIENT');

/**
 * Injects the zkl client.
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

/** The property in which instances of decorated classes hold the client. */
const client = Symbol('the client of @zkl/nestjs');

/** Makes Nest inject the client into every instance of a class, whatever its scope. */
export function giveClient(prototype: object): void {
  if (client in prototype) return;
  Object.defineProperty(prototype, client, { value: undefined, writable: true });
  InjectClient()(prototype, client);
}

/** Likewise for a provider of the module, which a test that provides only `ZKL_CLIENT` lacks. */
export function giveOptional(prototype: object, property: symbol, token: InjectionToken): void {
  if (property in prototype) return;
  Object.defineProperty(prototype, property, { value: undefined, writable: true });
  Inject(token)(prototype, property);
  Optional()(prototype, property);
}

/** Returns the injected client. @throws if Nest did not create the instance. */
export function clientOf(instance: unknown, method: string): Client {
  const given = (instance as { readonly [client]?: Client } | undefined)?.[client];
  if (given === undefined) {
    throw new Error(
      `${method} was called on an object that has no zkl client: let Nest create the object, and import ZklModule`,
    );
  }
  return given;
}
