/** Reports a synchronous endless loop from another thread, because the loop blocks this one. */
import { runInThisContext } from 'node:vm';
import { isMainThread, Worker } from 'node:worker_threads';
import { placeOf, siteOf } from './trace.js';
import { writeFatal } from './write-fatal.js';

const REPORT = 'zkl.simulation.reportLoop';
/** A busy machine can delay any callback by seconds. */
const SECONDS_MIN = 10;

/** The inspector evaluates on top of the loop's stack. A process at a breakpoint is left alone. */
const THREAD = `
const { workerData: left } = require('node:worker_threads');
const inspector = require('node:inspector');
setInterval(() => {
  if (Atomics.load(left, 0) <= 0 || Atomics.sub(left, 0, 1) !== 1) return;
  const session = new inspector.Session();
  session.connectToMainThread();
  const expression = "process[Symbol.for('${REPORT}')]() //# sourceURL=node:watchdog";
  session.post('Runtime.evaluate', { expression }, () => session.disconnect());
}, 1_000);`;

/** Taken before its replacement is installed, which would end only the simulated process. */
const kill = process.kill.bind(process);

let secondsLeft: Int32Array | undefined;

function report(): void {
  if (process.getBuiltinModule('node:inspector').url() !== undefined) return;
  const advice = 'It ran for longer than ioTimeoutMs and cannot be stopped, so the test process ends';
  writeFatal(`simulate(): the code is in a loop that never yields ${placeOf(siteOf(report))}. ${advice}`);
  kill(process.pid, 'SIGKILL');
}

/** Ends the process unless it is called again within this time. Without a time, stops watching. */
export function expectProgress(withinMs?: number): void {
  if (secondsLeft === undefined) {
    secondsLeft = new Int32Array(new SharedArrayBuffer(4));
    // Jest gives tests a copy of `process`, and the inspector can only reach the main thread.
    Reflect.set(runInThisContext('process') as object, Symbol.for(REPORT), report);
    const options = { eval: true, workerData: secondsLeft, execArgv: [], env: {} };
    if (isMainThread && process.features.inspector) new Worker(THREAD, options).unref();
  }
  Atomics.store(secondsLeft, 0, withinMs === undefined ? 0 : 1 + Math.max(SECONDS_MIN, withinMs / 1_000));
}
