import { expect, it } from 'vitest';
import { ChangeHistory } from '@zkl/state-machine';
import { SharedEvents } from './shared-events.js';

const ALL_FIELDS = 7;

it('an event keeps its data and previous data when the change history reuses their memory', () => {
  const history = new ChangeHistory({ changesMax: 1, bytesMax: 1_024 });
  const path = { bytes: Buffer.from('/a'), start: 0, end: 2 };
  const dataOf = (byte: number) => ({ bytes: Uint8Array.of(byte), start: 0, length: 1 });
  const record = (counter: number): void =>
    history.append('set', 1, counter, path, dataOf(counter), dataOf(counter - 1), -1);
  record(2);
  const [event] = new SharedEvents(history).batch(history.first, [], ALL_FIELDS).events;
  for (let counter = 3; counter < 100; counter++) record(counter);
  expect([event?.data, event?.previousData]).toEqual([Uint8Array.of(2), Uint8Array.of(1)]);
});
