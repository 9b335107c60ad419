import { expect, it } from 'vitest';
import type { Input } from '../core/core-io.ts';
import { InputQueue } from './input-queue.ts';

const up = (peer: number): Input => ({ kind: 'peerUp', peer });
const installed = (counter: number): Input => ({
  kind: 'snapshotInstalled',
  attempt: counter,
  zxid: { epoch: 1, counter },
});

function taken(...inputs: Input[]): readonly Input[] {
  const queue = new InputQueue();
  for (const input of inputs) queue.push(input);
  return queue.take();
}

it('InputQueue returns inputs in order of arrival', () => {
  expect(taken(up(1), up(2), up(3))).toEqual([up(1), up(2), up(3)]);
});

it('InputQueue returns an installed snapshot before all other inputs', () => {
  expect(taken(up(1), installed(7), up(2))).toEqual([installed(7), up(1), up(2)]);
});

it('InputQueue returns only the last of several installed snapshots', () => {
  expect(taken(installed(7), up(1), installed(9), up(2))).toEqual([installed(9), up(1), up(2)]);
});

it('InputQueue returns each input once', () => {
  const queue = new InputQueue();
  queue.push(installed(7));
  queue.push(up(1));
  queue.take();
  expect(queue.take()).toEqual([]);
  queue.push(up(2));
  expect(queue.take()).toEqual([up(2)]);
});
