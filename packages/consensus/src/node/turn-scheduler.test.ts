import { expect, it } from 'vitest';
import { TurnScheduler } from './turn-scheduler.ts';

function setUp() {
  const calls: string[] = [];
  const clock = { nextTurn: () => void calls.push('nextTurn'), soon: () => void calls.push('soon') };
  const scheduler = new TurnScheduler(clock, () => undefined);
  const scheduleOne = (isUrgent: boolean): string | undefined => {
    scheduler.schedule(isUrgent);
    scheduler.onTurn();
    return calls.pop();
  };
  return { calls, scheduler, scheduleOne };
}

it('runs an urgent turn at once only after four small blocks in a row', () => {
  const { scheduler, scheduleOne } = setUp();
  expect([scheduleOne(true), scheduleOne(false)]).toEqual(['soon', 'nextTurn']);
  scheduler.onBlocks([{ count: 3 }, { count: 1 }, { count: 2 }, { count: 1 }]);
  expect(scheduleOne(true)).toBe('nextTurn');
  scheduler.onBlocks([{ count: 1 }]);
  expect(scheduleOne(true)).toBe('soon');
});

it('does not let an urgent input bring forward the turn of a tick, which must follow all sockets', () => {
  const { calls, scheduler } = setUp();
  scheduler.schedule(false);
  scheduler.schedule(true);
  expect(calls).toEqual(['nextTurn']);
});
