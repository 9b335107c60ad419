import { expect, onTestFinished, test, vi } from 'vitest';
import { Diagnostics } from './background-diagnostics.ts';

test.each([
  { waitsFromStart: false, errorsAt: [600, 1_200], reported: [] },
  { waitsFromStart: false, errorsAt: [600, 605, 610, 615, 900, 911], reported: [10, 11] },
  { waitsFromStart: true, errorsAt: [10, 100], reported: [10] },
])('errors at the seconds $errorsAt are reported as waits of $reported', ({ waitsFromStart, errorsAt, reported }) => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const waits: number[] = [];
  const diagnostics = new Diagnostics(undefined, 10_000, (message) => waits.push(Number(/\d+/.exec(message))));
  const onError = diagnostics.trackRetries(waitsFromStart);
  for (const seconds of errorsAt) {
    now.mockReturnValue(seconds * 1_000);
    onError(new Error('no leader'));
  }
  expect(waits).toEqual(reported);
});

test('a flood of default warnings is cut off, and hides no other event', () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const events: string[] = [];
  const diagnostics = new Diagnostics(undefined, 10_000, (_message, event) => events.push(event));
  for (let flag = 0; flag < 150; flag += 1) diagnostics.report({ event: 'invalid_data' }, `Flag ${flag} is invalid`);
  diagnostics.report({ event: 'callback_failed' }, 'The callback failed');
  expect(events).toEqual([...Array.from({ length: 100 }, () => 'invalid_data'), 'callback_failed']);
});
