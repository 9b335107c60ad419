import { expect, it } from 'vitest';
import { Feeder } from '../testing/block-feeder.ts';

// The leader deletes what this iteration yields, over several writes, when it ends a large session.
it.each(['nothing', 'persistent', 'ephemeral'] as const)(
  "a session's znode that is replaced by %s during the iteration is left out",
  (replacement) => {
    const feeder = new Feeder();
    const [session, other] = [feeder.open(), feeder.open()];
    for (const path of ['/a', '/b', '/c']) feeder.make(path, 'ephemeral', session);
    const newest = feeder.machine.newestEphemerals(session);
    expect(newest.next().value).toMatchObject({ path: '/c' });
    feeder.delete('/b');
    if (replacement !== 'nothing') feeder.make('/b', replacement, other);
    expect(Array.from(newest, ({ path }) => path)).toEqual(['/a']);
  },
);
