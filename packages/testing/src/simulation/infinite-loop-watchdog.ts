/**
 * Reports synchronous code that never returns. That takes another thread, because the code blocks
 * this one. It judges by CPU time, because a busy machine can delay any callback for long.
 */
import { runInThisContext } from 'node:vm';
import { isMainThread, Worker } from 'node:worker_threads';
import { placeOf, siteOf } from './trace.ts';
import { writeFatal } from './write-fatal.ts';

const REPORT = 'zkl.simulation.reportHang';
/** Loading a large package takes seconds. */
const SECONDS_MIN = 10;
/** A process that uses less of a core is blocked. The watchdog itself needs far less. */
const CPU_SHARE_MIN = 0.005;
/** The indexes of the shared array: the limit in seconds or 0, and 1 after progress. */
const [LIMIT, PROGRESS] = [0, 1];

const HANGS = {
  loop: ['is in a loop that never yields', 'It has used ioTimeoutMs of CPU time'],
  blocked: ['is blocked in a synchronous call', 'It has used almost no CPU time for ioTimeoutMs'],
} as const;

function describeHang(kind: keyof typeof HANGS, place: string): string {
  const [what, evidence] = HANGS[kind];
  return `simulate(): the code ${what} ${place}. ${evidence} and cannot be stopped, so the test process ends`;
}

/**
 * Counts ticks instead of reading a clock, so a suspension of any length is one second. The
 * inspector evaluates on top of the stack that hangs, but cannot interrupt native code.
 */
const THREAD = `
const { workerData: shared } = require('node:worker_threads');
const inspector = require('node:inspector');
let hang;

function check() {
  const { user, system } = process.cpuUsage();
  const cpu = (user + system) / 1e6;
  const limit = Atomics.load(shared, ${LIMIT});
  if (Atomics.exchange(shared, ${PROGRESS}, 0) === 1 || limit <= 0 || hang === undefined) {
    hang = { ticks: 0, cpuAtStart: cpu, cpuAtPeriod: cpu };
    return;
  }
  if (hang.isReported) return;
  if (cpu - hang.cpuAtStart >= limit) report('loop');
  if (++hang.ticks % limit !== 0) return;
  if (cpu - hang.cpuAtPeriod >= limit * ${CPU_SHARE_MIN}) hang.cpuAtPeriod = cpu;
  else if (hang.isUnanswered) end();
  else report('blocked');
}

function report(kind) {
  const reported = hang;
  if (reported.isUnanswered) return;
  reported.isUnanswered = true;
  const session = new inspector.Session();
  session.connectToMainThread();
  const expression = "process[Symbol.for('${REPORT}')]('" + kind + "') //# sourceURL=node:watchdog";
  session.post('Runtime.evaluate', { expression }, () => {
    reported.isReported = true;
    session.disconnect();
  });
}

function end() {
  if (inspector.url() !== undefined) return;
  require('node:fs').writeSync(2, ${JSON.stringify(`${describeHang('blocked', 'of native code, such as execSync')}\n`)});
  process.kill(process.pid, 'SIGKILL');
}

setInterval(check, 1_000);`;

/** Taken before its replacement is installed, which would end only the simulated process. */
const kill = process.kill.bind(process);

let shared: Int32Array | undefined;

/** A process that a debugger may have stopped is left alone. */
function report(kind: keyof typeof HANGS): void {
  if (process.getBuiltinModule('node:inspector').url() !== undefined) return;
  writeFatal(describeHang(kind, placeOf(siteOf(report))));
  kill(process.pid, 'SIGKILL');
}

/**
 * Ends the process if it uses this much CPU time, or is blocked for this long, before the next
 * call. Without a time, stops watching.
 */
export function expectProgress(withinMs?: number): void {
  if (shared === undefined) {
    shared = new Int32Array(new SharedArrayBuffer(8));
    // Jest gives tests a copy of `process`, and the inspector can only reach the main thread.
    Reflect.set(runInThisContext('process') as object, Symbol.for(REPORT), report);
    const options = { eval: true, workerData: shared, execArgv: [], env: {} };
    if (isMainThread && process.features.inspector) new Worker(THREAD, options).unref();
  }
  Atomics.store(shared, LIMIT, withinMs === undefined ? 0 : Math.ceil(Math.max(SECONDS_MIN, withinMs / 1_000)));
  Atomics.store(shared, PROGRESS, 1);
}
