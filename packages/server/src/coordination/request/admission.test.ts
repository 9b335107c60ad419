import { expect, it } from 'vitest';
import { Admission } from './admission.js';

/** An admission for four requests and 100 bytes, with a stalled request of each of these sizes. */
function withStalled(...sizes: number[]) {
  const admission = new Admission({ requestsInFlightMax: 4, requestBytesInFlightMax: 100 });
  const evicted: number[] = [];
  const owners = sizes.map((bytes, at) => {
    const owner = {};
    const evict = (): void => {
      evicted.push(at);
      admission.leave(bytes);
    };
    admission.tryEnter(bytes, 'reader');
    admission.setStalled(owner, { caller: 'reader', requests: 1, bytes, evict });
    return owner;
  });
  return { admission, evicted, owners };
}

it('evicts the oldest stalled requests only at the limit, and lets them keep half of it', () => {
  const { admission, evicted } = withStalled(1, 1, 1);
  expect([admission.tryEnter(1, 'app'), [...evicted]]).toEqual([true, []]);
  expect([admission.tryEnter(1, 'app'), admission.tryEnter(1, 'app'), evicted]).toEqual([true, false, [0]]);
});

it('evicts for bytes too, but only for another caller', () => {
  const { admission, evicted } = withStalled(30, 30, 30);
  expect([admission.tryEnter(50, 'reader'), [...evicted]]).toEqual([false, []]);
  expect([admission.tryEnter(50, 'app'), evicted, admission.bytes]).toEqual([true, [0, 1], 80]);
});

it('does not evict requests that have continued', () => {
  const { admission, evicted, owners } = withStalled(1, 1, 1, 1);
  for (const owner of owners) admission.setStalled(owner, undefined);
  expect([admission.tryEnter(1, 'app'), evicted]).toEqual([false, []]);
});
