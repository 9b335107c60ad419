/** A service that runs beside the mistake, and what `undo --by` must leave of its writes. */
import type { Client } from '@zkl/client-sdk';
import { expect } from 'vitest';
import { PLAIN, textOf } from './recipe-uses.ts';

/** The values of some znodes, by path. */
type Values = ReadonlyMap<string, string>;

export class Service {
  readonly statusPath: string;
  readonly #client: Client;
  readonly #settingPath: string;
  #beats = 0;

  constructor(client: Client, root: string) {
    this.statusPath = `${root}/status`;
    this.#client = client;
    this.#settingPath = `${root}${PLAIN}/setting`;
  }

  beat(): Promise<unknown> {
    return this.#client.put(this.statusPath, `beat ${++this.#beats}`);
  }

  /** Gives the setting a default if the mistake has deleted it. @returns Whether it has. */
  async createAgain(before: Values, damaged: Values): Promise<boolean> {
    if (!before.has(this.#settingPath) || damaged.has(this.#settingPath)) return false;
    await this.#client.put(this.#settingPath, 'default');
    return true;
  }

  /** The last heartbeat has either stayed or returned. */
  async expectLastBeat(): Promise<void> {
    expect(await textOf(this.#client, this.statusPath)).toBe(this.#beats === 0 ? undefined : `beat ${this.#beats}`);
  }
}

/**
 * @param states - Directly before and after the mistake, and directly before and after `undo`.
 * @param isQuiet - No other client has written these znodes since the mistake.
 */
export function expectReverted(
  states: Record<'before' | 'damaged' | 'present' | 'result', Values>,
  named: readonly string[],
  isQuiet: boolean,
): void {
  for (const path of new Set(Object.values(states).flatMap((values) => [...values.keys()]))) {
    const [before, damaged, present, result] = [states.before, states.damaged, states.present, states.result].map(
      (values) => values.get(path),
    );
    const stays = before === damaged || present !== damaged || (!isQuiet && named.includes(path));
    expect(result, path).toBe(stays ? present : before);
    if (before !== damaged && result !== before) expect(named, path).toContain(path);
  }
}
