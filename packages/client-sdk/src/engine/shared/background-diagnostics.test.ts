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
