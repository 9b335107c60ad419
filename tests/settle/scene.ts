import type { Client } from '@zkl/client-sdk';

/** What a call is given. */
export interface Scene {
  /** A new client that has not connected yet. */
  readonly client: Client;
  readonly address: string;
  /** A znode of this run alone, with the value `1`. */
  readonly path: string;
  /** The same without its slash, as the name of a job or a resource. */
  readonly name: string;
  /** An empty directory. */
  readonly directory: string;
}

/**
 * Makes a call, after only those that it depends on, and ends the watches and sessions that it has
 * opened. It leaves the client open.
 */
export type Call = (scene: Scene) => Promise<unknown>;

/** Prefixes each name with its owner, as in `client.get`. */
export function callsOf<Name extends string>(owner: string, calls: Record<Name, Call>): Record<string, Call> {
  return Object.fromEntries(Object.entries<Call>(calls).map(([name, call]) => [`${owner}.${name}`, call]));
}
