import { describe, expect, it } from 'vitest';
import { Operation } from '../shared/operation.js';
import { OperationQueue } from './operation-queue.js';

const LIMITS = {
  writesInFlightMax: 10,
  writesQueuedMax: 10,
  readsInFlightMax: 10,
  readsQueuedMax: 10,
  bounds: {
    streamBytesInFlightMax: 1_000,
    watchBytesMax: 1_000,
  },
};

function write(path: string): Operation {
  const nothing = () => undefined;
  return new Operation(
    { kind: 'write', command: { kind: 'delete', path, version: -1 } as never },
    path,
    10,
    nothing,
    nothing,
    nothing,
  );
}

/** Two writes that were sent with numbers on a stream which is gone. Both wait to be sent again. */
function twoSent() {
  const queue = new OperationQueue(LIMITS);
  const [first, second] = [write('/first'), write('/second')];
  for (const [index, operation] of [first, second].entries()) {
    queue.add(operation);
    operation.requestId = index + 1;
    queue.onSent(operation);
  }
  queue.onDown();
  return { queue, first, second };
}

describe('writes that were sent, and wait to be sent again', () => {
  it('end when nobody waits for any of them: their numbers are free', () => {
    const { queue, first, second } = twoSent();
    first.settled = second.settled = true;
    expect(queue.removeGivenUp()).toBe(true);
    expect(queue.hasNumbers).toBe(false);
  });

  it('keep their numbers while one before them is in flight again: its answer counts for the old numbers (world, seed 3024)', () => {
    const { queue, first, second } = twoSent();
    queue.onSent(first);
    expect(queue.goesAgain(second)).toBe(true);
    second.settled = true;
    expect(queue.removeGivenUp()).toBe(false);
    expect(queue.nextToSend()).toBe(second);
    queue.onAnswered(first);
    expect(queue.goesAgain(second)).toBe(false);
    expect(queue.removeGivenUp()).toBe(true);
  });
});
