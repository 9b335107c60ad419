import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '@zkl/client-sdk';
import { fencedGet, fencedSet } from '@zkl/client-sdk/recipes/fencing';
import type { Message } from './protocol.ts';

/**
 * Stands for your database. It refuses a token below the highest seen. A room's
 * name must have passed `checkRequest`, which makes it a valid znode name.
 */
export class Store {
  readonly #client: Client;
  readonly #saveMs: number;

  /** @param saveMs - Delays each save, to imitate a slow database. */
  constructor(client: Client, saveMs: number) {
    this.#client = client;
    this.#saveMs = saveMs;
  }

  /** Also stores the token, so that no earlier owner can save from now on. */
  async load(room: string, token: bigint): Promise<Message[]> {
    const path = `/rooms/${room}`;
    await this.#client.create(path, '[]', { parents: true, ifAbsent: true });
    const saved = await fencedGet(this.#client, path, token);
    return JSON.parse(saved.text()) as Message[];
  }

  async save(room: string, messages: Message[], token: bigint): Promise<void> {
    const text = JSON.stringify(messages);
    await sleep(this.#saveMs);
    await fencedSet(this.#client, `/rooms/${room}`, text, token);
  }
}
