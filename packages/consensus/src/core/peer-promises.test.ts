import { describe, expect, it } from 'vitest';
import { hasForgotten, PeerPromises } from './peer-promises.ts';

const zxid = (epoch: number, counter: number) => ({ epoch, counter });

describe('PeerPromises', () => {
  it("keeps a peer's latest promised epoch, and its durable zxid in that epoch", () => {
    const memory = new PeerPromises();
    expect(memory.of(2)).toBeUndefined();
    memory.onPromise(2, 3);
    memory.onDurable(2, 3, zxid(3, 7));
    memory.onDurable(2, 3, zxid(3, 5));
    memory.onPromise(2, 2);
    expect(memory.of(2)).toEqual({ epoch: 3, durable: zxid(3, 7) });
    memory.onPromise(2, 4);
    memory.onDurable(2, 3, zxid(3, 9));
    expect(memory.of(2)).toEqual({ epoch: 4, durable: zxid(0, 0) });
  });
});

describe('hasForgotten', () => {
  const remembered = { epoch: 4, durable: zxid(4, 7) };

  it.each([
    { acceptedEpoch: 3, lastZxid: zxid(3, 99), forgotten: true },
    { acceptedEpoch: 4, lastZxid: zxid(4, 6), forgotten: true },
    { acceptedEpoch: 4, lastZxid: zxid(4, 7), forgotten: false },
    { acceptedEpoch: 5, lastZxid: zxid(3, 99), forgotten: false },
  ])('returns $forgotten for a server that reports the promised epoch $acceptedEpoch', ({ forgotten, ...found }) => {
    expect(hasForgotten(found, remembered)).toBe(forgotten);
  });
});
