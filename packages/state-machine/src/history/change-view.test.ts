import { expect, it } from 'vitest';
import { Feeder } from '../testing/blocks.js';
import { removeAll, statOf } from '../testing/shorthands.js';
import { ChangeHistory } from './change-history.js';
import { ChangeView } from './change-view.js';

it('a change has the stat that a read returns after it', () => {
  const history = new ChangeHistory();
  const feeder = new Feeder({ history });
  const session = feeder.open();
  const view = new ChangeView();
  for (const write of [
    () => feeder.create('/parent'),
    () => feeder.make('/parent/ephemeral', 'ephemeral', session),
    () => feeder.set('/parent/ephemeral', 'a'),
    () => feeder.set('/parent', 'bc'),
    () => feeder.set('/', 'def'),
  ]) {
    write();
    history.read(history.end - 1, view);
    expect(view.stat).toEqual(statOf(feeder, view.path));
    expect(view.isEphemeral).toBe(view.path === '/parent/ephemeral');
  }
});

it("a deletion has what the znode's stat does not show", () => {
  const history = new ChangeHistory();
  const feeder = new Feeder({ history });
  const view = new ChangeView();
  feeder.make('/container', 'container');
  feeder.make('/container/ttl', 'ttl');
  history.read(history.end - 1, view);
  expect(view.deletedAttributes).toBeUndefined();
  feeder.apply(removeAll('/container'));
  const attributesAt = (position: number): unknown => history.read(position, view) && view.deletedAttributes;
  const plain = { hasQuota: false, hasAcl: false };
  expect(attributesAt(history.end - 2)).toEqual({ ...plain, sequence: 0, container: false, ttlMs: 1_000 });
  expect(attributesAt(history.end - 1)).toEqual({ ...plain, sequence: 1, container: true, ttlMs: 0 });
  expect(view.timeMs).toBe(feeder.machine.lastWriteMs);
});
