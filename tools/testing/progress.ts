/**
 * Records what a test file is running, for `watchdog.ts`. It writes synchronously, because
 * vitest delays its own events, and an endless loop would keep the last ones from being sent.
 */
import { closeSync, openSync, writeSync } from 'node:fs';
import { afterAll, aroundEach, expect } from 'vitest';
import { progressFileOf } from './watchdog.ts';

const descriptor = openSync(progressFileOf(expect.getState().testPath!), 'w');
const running = new Set<{ readonly fullTestName: string }>();

/** Overwrites the start of the file, which is cheaper than replacing it. A NUL ends the text. */
function record(activity: string): void {
  writeSync(descriptor, `${activity}\0`, 0);
}

const namesOfRunning = (): string => [...running].map(({ fullTestName }) => fullTestName).join('; ');

record('its import or a beforeAll hook');

aroundEach(async (runTest, { task }) => {
  running.add(task);
  record(namesOfRunning());
  await runTest();
  running.delete(task);
  record(namesOfRunning() || `a hook after "${task.fullTestName}"`);
});

afterAll(() => closeSync(descriptor));
