import type { Block } from '@zkl/consensus';
import { BlockMaker } from '@zkl/consensus/testing';
import { zxid } from './notation.ts';

/** The consecutive blocks after `start` that end at these zxids. */
export function blocksAfter(start: string, ends: readonly string[]): Block[] {
  const maker = new BlockMaker(zxid(start));
  return ends.map(zxid).map(({ epoch, counter }) => {
    const count = epoch === maker.last.epoch ? counter - maker.last.counter : counter;
    return maker.next({ epoch, count });
  });
}
