import { expect, it } from 'vitest';
import { Feeder } from '../testing/blocks.js';
import { statOf } from '../testing/shorthands.js';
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
