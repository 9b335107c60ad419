import { setImmediate as tick } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Diagnostics } from '../../engine/shared/background-diagnostics.ts';
import { StateFeed } from './state-feed.ts';

const newFeed = (): StateFeed<string> => new StateFeed('a', new Diagnostics(false, 1_000, undefined));

it('a callback gets every change, but no repetition and nothing after the end', async () => {
  const [feed, states] = [newFeed(), [] as string[]];
  feed.subscribe((state) => states.push(state));
  for (const state of ['a', 'b', 'b', 'a']) feed.set(state);
  feed.end('end');
  feed.set('late');
  await tick();
  expect([feed.state, states]).toEqual(['end', ['b', 'a', 'end']]);
});

it('a waiting iterator gets each change, and finishes at an end that changes nothing', async () => {
  const [feed, states] = [newFeed(), [] as string[]];
  void (async () => {
    for await (const state of feed) states.push(state);
    states.push('finished');
  })();
  for (const state of ['a', 'b', 'c']) {
    feed.set(state);
    await tick();
  }
  feed.end('c');
  await tick();
  expect(states).toEqual(['a', 'b', 'c', 'finished']);
});

it('a slow iterator skips to the latest state, and never misses the final one', async () => {
  const feed = newFeed();
  const iterator = feed[Symbol.asyncIterator]();
  await iterator.next();
  feed.set('b');
  feed.end('end');
  expect([await iterator.next(), await iterator.next()]).toMatchObject([{ value: 'end' }, { done: true }]);
});
