/** Makes CPU and event loop look nearly idle, so that no application sheds load in a simulation. */
import os from 'node:os';
import perfHooks, { type EventLoopUtilization } from 'node:perf_hooks';
import { runningApplication, type ScheduledProcess } from './scheduler.ts';
import { wrap, type Wrapper } from './wrap-builtins.ts';

const UTILIZATION = 0.01;
/** The CPU time of each measurement, so that a loop that waits for CPU time ends. */
const READ_MICROS = 10;
const reads = new WeakMap<ScheduledProcess, number>();

function cpuMicros(owner: ScheduledProcess): number {
  const count = (reads.get(owner) ?? 0) + 1;
  reads.set(owner, count);
  return Math.round(owner.monotonicMs() * 1_000 * UTILIZATION) + count * READ_MICROS;
}

/** A previous value from outside the process may be higher than the current one. */
const cpuUsage: Wrapper = (owner, _, [previous]) => ({
  user: Math.max(0, cpuMicros(owner) - ((previous as NodeJS.CpuUsage | undefined)?.user ?? 0)),
  system: 0,
});

const eventLoopUtilization: Wrapper = (owner, _, values) => {
  const [first, second] = (values as (EventLoopUtilization | undefined)[]).map(
    (each) => each && each.idle + each.active,
  );
  const ms = Math.max(0, (second === undefined ? owner.monotonicMs() : first!) - (second ?? first ?? 0));
  return { idle: ms * (1 - UTILIZATION), active: ms * UTILIZATION, utilization: UTILIZATION };
};

/** It always has one punctual sample, because load shedders take an empty histogram for a stall. */
const monitorEventLoopDelay: Wrapper = (_, _real, [options]) => {
  const { resolution = 10 } = Object(options) as { resolution?: number };
  const histogram = perfHooks.createHistogram();
  const clear = histogram.reset.bind(histogram);
  const reset = (): void => (clear(), histogram.record(resolution * 1e6));
  reset();
  return Object.assign(histogram, { reset, enable: () => true, disable: () => true, [Symbol.dispose]() {} });
};

export function installLoad(): void {
  const install = (object: object, wrappers: Record<string, Wrapper>): void => {
    for (const [name, wrapper] of Object.entries(wrappers)) wrap(object, [name], wrapper, runningApplication);
  };
  install(process, {
    cpuUsage,
    threadCpuUsage: cpuUsage,
    resourceUsage: (owner, real) => ({ ...(real() as object), userCPUTime: cpuMicros(owner), systemCPUTime: 0 }),
  });
  install(performance, { eventLoopUtilization });
  install(perfHooks, { eventLoopUtilization, monitorEventLoopDelay });
  install(os, {
    loadavg: () => [UTILIZATION, UTILIZATION, UTILIZATION],
    cpus(owner, real) {
      const user = Math.round(owner.sinceBootMs() * UTILIZATION);
      const times = { user, nice: 0, sys: 0, idle: owner.sinceBootMs() - user, irq: 0 };
      return (real() as os.CpuInfo[]).map(({ model }) => ({ model, speed: 3_000, times }));
    },
  });
}
