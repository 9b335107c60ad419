import { describe, expect, it, vi } from 'vitest';
import { controlOperation, Operation } from '../shared/pipeline-operation.ts';
import { OperationQueue } from './operation-queue.ts';
import { SharedWindow } from './shared-send-window.ts';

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

function write(path: string, bytes = 10): Operation {
  const nothing = () => undefined;
  return new Operation(
    { kind: 'write', command: { kind: 'delete', path, version: -1 } as never },
    path,
    bytes,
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
    first.isCallDone = second.isCallDone = true;
    expect(queue.removeGivenUp()).toEqual([first, second]);
    expect(queue.hasNumbers).toBe(false);
  });

  it('keep their numbers while one before them is in flight again: its answer counts for the old numbers (world, seed 3024)', () => {
    const { queue, first, second } = twoSent();
    queue.onSent(first);
    second.isCallDone = true;
    expect(queue.removeGivenUp()).toEqual([]);
    expect(queue.nextToSend()).toBe(second);
    queue.onAnswered(first);
    expect(queue.removeGivenUp()).toEqual([second]);
  });
});

it.for(['onAnswered', 'onDown', 'takeAll'] as const)('sessions take turns with large writes, after %s', (end) => {
  const window = new SharedWindow();
  const sessionWith = (bytes: number) => {
    const retry = vi.fn();
    const queue = window.createQueue(LIMITS, retry);
    queue.add(write('/a', bytes));
    return { queue, retry };
  };
  const [first, second, third] = [sessionWith(1_000_000), sessionWith(1_000_000), sessionWith(100_000)];
  const sent = first.queue.nextToSend()!;
  first.queue.onSent(sent);
  expect([second.queue.nextToSend(), third.queue.nextToSend()]).toEqual([undefined, undefined]);
  expect(sessionWith(100).queue.nextToSend()).toBeDefined();

  first.queue[end](sent);
  expect(second.retry).toHaveBeenCalled();
  second.queue.onSent(second.queue.nextToSend()!);
  expect(third.retry).toHaveBeenCalled();
  expect(third.queue.nextToSend()).toBeDefined();
});

it('an awaitTurn follows its write although the reads are at their limit, and frees no read', () => {
  const queue = new OperationQueue({ ...LIMITS, readsInFlightMax: 1 });
  const [read, turn] = [controlOperation({ kind: 'sync' }), controlOperation({ kind: 'awaitTurn', id: 1 })];
  for (const operation of [read, write('/lock'), turn]) {
    queue.add(operation);
    expect(queue.nextToSend()).toBe(operation);
    queue.onSent(operation);
  }
  queue.add(controlOperation({ kind: 'sync' }));
  queue.onAnswered(turn);
  expect(queue.nextToSend()).toBeUndefined();
  queue.onAnswered(read);
  expect(queue.nextToSend()).toBeDefined();
});
