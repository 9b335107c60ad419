/** Ends a trial that hangs, but not one that was suspended or got little CPU time. */
import { createContext, Script } from 'node:vm';
import type { Objection, Trial } from './graders/scenes-and-random-runs.ts';

/** A trial that has used this share of the timeout as CPU time was not merely kept waiting. */
const LOOP_SHARE = 2 / 3;
/** A trial that uses less of a core is blocked. */
const BLOCKED_SHARE = 0.005;

const seconds = (ms: number): string => `${Number((ms / 1_000).toFixed(1))} s`;

/**
 * `node:vm` can only limit real time, and cannot resume what it has stopped. So a trial starts
 * again with twice the time, until its CPU time shows a loop or a block. Trials are deterministic.
 */
export function withTimeout(timeoutMs: number): (trial: Trial) => Objection | undefined {
  const script = new Script('trial()');
  const context = createContext();
  return (trial) => {
    for (let timeout = timeoutMs; ; timeout *= 2) {
      const before = process.cpuUsage();
      try {
        return script.runInContext(Object.assign(context, { trial }), { timeout }) as ReturnType<Trial>;
      } catch (error) {
        if ((error as NodeJS.ErrnoException | undefined)?.code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
        const { user, system } = process.cpuUsage(before);
        const cpuMs = (user + system) / 1_000;
        if (cpuMs >= LOOP_SHARE * timeoutMs) {
          const message = `One run did not finish in ${seconds(cpuMs)} of CPU time. Look for an endless loop.`;
          return { message, error };
        }
        // The first attempt may have been suspended, as by Ctrl-Z.
        if (timeout > timeoutMs && cpuMs < BLOCKED_SHARE * timeout) {
          const advice = 'Look for a call that blocks, or check again when the machine is less busy.';
          const message = `One run did not finish in ${seconds(timeout)}, and used almost no CPU time. ${advice}`;
          return { message, error };
        }
      }
    }
  };
}
