import { expect, test } from 'vitest';
import { outcomesOf, type Fault, type Outcome } from './outcome.ts';

/** A job of two steps that is due at 100. Each attempt is its start, followed by its steps. */
function outcomeOf(fault: Fault, ...times: [number, ...number[]][]): Outcome | undefined {
  const attempts = times.map(([beganAtMs, ...stepsAtMs]) => ({ job: 'a', beganAtMs, stepsAtMs }));
  attempts.push({ job: 'other', beganAtMs: 900, stepsAtMs: [910, 920] });
  return outcomesOf({ jobs: [{ name: 'a', id: 'a', dueAtMs: 100, cron: '', steps: 2 }], fault, attempts })[0];
}

test('a run is missed unless one attempt does all steps', () => {
  expect(outcomeOf({ atMs: 0 })).toMatchObject({ isMissed: true, repeats: 0, startDelayMs: undefined });
  expect(outcomeOf({ atMs: 0 }, [100, 110], [200, 210])).toMatchObject({ isMissed: true, takeoverMs: undefined });
});

test('a takeover counts from the fault, and is no overlap', () => {
  const outcome = outcomeOf({ atMs: 120 }, [105, 115], [200, 210, 220]);
  expect(outcome).toMatchObject({ isMissed: false, repeats: 1, staleSteps: 0, startDelayMs: 5, takeoverMs: 80 });
});

test('a step is stale even if the later attempt has already finished', () => {
  expect(outcomeOf({ atMs: 120 }, [105, 115, 300], [200, 210, 220])?.staleSteps).toBe(1);
});

test('the time without any instance is no delay', () => {
  expect(outcomeOf({ atMs: 50, instancesBackAtMs: 400 }, [430, 440, 450])?.startDelayMs).toBe(30);
});
