import type { Consistency } from '@zkl/simulator/history';
import { repeat, type Actor, type ActorContext } from '../actor.ts';
import { isDone, type Caller, type ReadOptions } from '../caller.ts';
import { KEYS } from '../contended-keys.ts';

const HOUR_MS = 3_600_000;

/** The version of each key that a caller last saw, which it uses for conditional writes. */
type Seen = Map<string, number>;

/**
 * Runs random operations on a few contended keys: creates, conditional and unconditional sets and
 * deletes, and reads at each consistency level.
 */
export const keys: Actor = async (context, caller) => {
  const seen: Seen = new Map();
  await repeat(context, () => actOnKey(context, caller, seen));
};

async function actOnKey(context: ActorContext, caller: Caller, seen: Seen): Promise<void> {
  const { random, keys: contended } = context;
  const index = random.below(KEYS);
  const expected = (path: string): number | undefined => (random.below(2) === 0 ? seen.get(path) : undefined);
  switch (random.below(10)) {
    case 0:
    case 1: {
      const mode = random.pick([{}, {}, {}, {}, {}, {}, { mode: 'container' as const }, { ttlMs: HOUR_MS }]);
      const options = { ...mode, ifAbsent: random.below(4) === 0, ...(random.below(8) === 0 ? { value: null } : {}) };
      return contended.write(index, (path) => caller.create(path, options));
    }
    case 2:
      return contended.write(index, (path) => caller.delete(path, expected(path)));
    case 3:
    case 4:
    case 5:
      return contended.write(index, async (path) => {
        const set = await caller.set(path, { expected: expected(path) });
        if (isDone(set) && set.version !== undefined) seen.set(path, set.version);
        return set;
      });
    case 6:
      await caller.children(contended.parent, { ...readOptions(context), withData: random.below(2) === 0 });
      return;
    default: {
      const path = contended.path(index);
      const get = await caller.get(path, readOptions(context));
      if (get.version === undefined) seen.delete(path);
      else seen.set(path, get.version);
    }
  }
}

/** The number of concurrent reads that each reader keeps in flight. */
const READS_IN_FLIGHT = 6;
const READ_PAUSE_MS_MAX = 300;

/**
 * Keeps several linearizable reads in flight, so that some are waiting in a paused server's socket.
 */
export const readers: Actor = async (context, caller) => {
  const slow = { ...context, pauseMsMax: READ_PAUSE_MS_MAX };
  const read = () => caller.get(context.keys.path(context.random.below(KEYS)));
  await Promise.all(Array.from({ length: READS_IN_FLIGHT }, () => repeat(slow, read)));
};

/** Returns the options for a read with a random consistency level. */
export function readOptions({ random, recorder }: ActorContext): ReadOptions {
  const consistency = random.pick<Consistency>(['linearizable', 'linearizable', 'local', 'atLeast']);
  return consistency === 'atLeast' ? { consistency, atLeast: BigInt(recorder.acknowledged) } : { consistency };
}

/** A client that writes, guesses and reads the value of the cluster's register. */
export const register: Actor = async (context, caller) => {
  let value = 'nothing';
  await repeat(context, async () => {
    switch (context.random.below(4)) {
      case 0:
        await caller.registerWrite();
        return;
      case 1:
        await caller.registerGuess(value);
        return;
      default:
        value = (await caller.registerRead(readOptions(context))).value ?? value;
    }
  });
};

/** Creates sequential znodes. Each acknowledged one must exist exactly once in the end. */
export const sequence: Actor = (context, caller) =>
  repeat(context, () => caller.create(`${context.root}/sequence/n-`, { sequential: true }));

/**
 * Increments a counter by compare-and-set. No acknowledged increment may be lost or applied twice.
 */
export const increments: Actor = async (context, caller) => {
  const path = `${context.root}/counter`;
  await repeat(context, async () => {
    const { value, version } = await caller.get(path);
    if (typeof value === 'string') await caller.set(path, { value: String(Number(value) + 1), expected: version });
  });
};
