/** The rules about stored data and queues, and their checks. */
import { TimeoutError, type Client, type Session } from '@zkl/client-sdk';
import { expect } from 'vitest';
import { z } from 'zod';
import { eventually } from '../../support/until.ts';
import type { Fixture } from './fixture.ts';
import { heldPaths, outcomeOf, startBlocked, type Check, type Run } from './rules.ts';

export const DATA_RULES = ['recreatedZnode', 'untouchedFields', 'onlyContenders', 'failedTry', 'timeoutError'] as const;

/** For each rule: its check, or the reason why the recipe has nothing that it could apply to. */
export type DataRow = Readonly<Record<(typeof DATA_RULES)[number], Check | string>>;

/** A recipe that neither queues nor writes on what it has read. */
export const PLAIN: DataRow = {
  recreatedZnode: 'writes nothing that depends on a read',
  untouchedFields: 'edits no value',
  onlyContenders: 'has no queue',
  failedTry: 'has no try that could queue',
  timeoutError: 'has no wait with a timeout',
};

export const BRIEFLY = { timeoutMs: 1 } as const;
const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));

/** Acquires something, and returns the function that releases it. */
type Hold = (fixture: Fixture) => Promise<() => Promise<unknown>>;
type Attempt = (session: Session, client: Client) => Promise<unknown>;

export const during =
  (run: Run): Hold =>
  async (fixture) => {
    const { finish, outcome } = await startBlocked(fixture, run, fixture.client());
    return () => (finish(), outcome);
  };

export const handle =
  (acquire: (session: Session) => Promise<{ release(): Promise<unknown> }>): Hold =>
  async (fixture) => {
    const held = await eventually('the handle', acquire(await fixture.client().session()));
    return () => outcomeOf(held.release());
  };

/** Checks that a late release leaves another owner's znode, with the same name and version. */
export function sparesSuccessor(hold: Hold, at?: string): Check {
  return async (fixture) => {
    const [release, other] = [await hold(fixture), await fixture.client().session()];
    const path = at ?? (await heldPaths(other)).at(-1)!;
    const { zxid } = await other.transaction().delete(path).create(path, 'next', { mode: 'ephemeral' }).commit();
    await release();
    expect((await other.exists(path))?.mzxid).toBe(zxid);
  };
}

export function timesOut(hold: (fixture: Fixture) => unknown, wait: Attempt): Check {
  return async (fixture) => {
    await hold(fixture);
    const client = fixture.client();
    expect((await outcomeOf(wait(await client.session(), client))) instanceof TimeoutError).toBe(true);
  };
}

/**
 * A recipe with a queue under `parent`. `wait` has a short timeout, and `tryOnce` does not wait.
 */
export function queues(hold: Hold, parent: string, wait?: Attempt, tryOnce?: Attempt): DataRow {
  const failedTry: Check = async (fixture) => {
    await hold(fixture);
    const client = fixture.client();
    const before = await client.exists(parent);
    expect(await tryOnce!(await client.session(), client)).toBeUndefined();
    expect(await client.exists(parent)).toEqual(before);
  };
  return {
    ...PLAIN,
    recreatedZnode: sparesSuccessor(hold),
    async onlyContenders(fixture) {
      const client = fixture.client();
      await client.create(`${parent}/order-`, null, { sequential: true, parents: true });
      await hold(fixture);
      expect((await heldPaths(client)).map(parentOf)).toContain(parent);
    },
    ...(wait && { timeoutError: timesOut(hold, wait) }),
    ...(tryOnce && { failedTry }),
  };
}

export const CONVERTING = z.object({ delay: z.number().transform((seconds) => seconds * 1_000), n: z.number() });

/** `edit` sets the field `n` of `/a` to 1, through the schema {@link CONVERTING}. */
export function keepsFields(edit: (client: Client) => Promise<unknown>): Check {
  return async (fixture) => {
    const client = fixture.client();
    await client.put('/a', '{"delay":2,"n":0,"zone":"a"}');
    await edit(client);
    expect((await client.get('/a')).text()).toBe('{"delay":2,"n":1,"zone":"a"}');
  };
}

/** Creates `path` again, as 3 instead of 1, between the read and the write of `call`. */
export function rereads(path: string, call: (client: Client) => Promise<unknown>, expected: string): Check {
  return async (fixture) => {
    const client = fixture.client();
    await client.put(path, '1');
    await Promise.all([outcomeOf(call(client)), client.transaction().delete(path).create(path, '3').commit()]);
    expect((await client.get(path)).text()).toBe(expected);
  };
}
