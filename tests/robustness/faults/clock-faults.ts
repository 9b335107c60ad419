import { setTimeout as delay } from 'node:timers/promises';
import { pickServer, type Fault } from './fault.ts';

const HOUR_MS = 3_600_000;
const OUTAGE_MS_MAX = 4_000;

/**
 * The speeds at which a server's monotonic clock is made to run. Session guarantees allow for 5%
 * drift, the SDK's margin. A server that is slower than that only expires sessions later.
 */
const RATES = [0.9, 0.96, 1.04] as const;

/** The clock faults: jumps of the wall clock, and drift of the monotonic clock. */
export const CLOCK_FAULTS: readonly Fault[] = [
  {
    name: 'wall-clock-jump',
    kind: 'clock',
    inject: async (context) => {
      const { injector, random } = context;
      const id = await pickServer(context);
      const jumps = [HOUR_MS, -HOUR_MS, 0].slice(random.below(2));
      for (const wallOffsetMs of jumps) {
        await injector.set(id, { clock: { wallOffsetMs } });
        await delay(500 + random.below(OUTAGE_MS_MAX / 2));
      }
      await injector.set(id, {});
      return `the wall clock of server ${id} jumped by an hour, ${jumps.length} times`;
    },
  },
  {
    name: 'clock-rate',
    kind: 'clock',
    inject: async (context) => {
      const { injector, random } = context;
      const id = await pickServer(context);
      const rate = random.pick(RATES);
      const outageMs = 1_000 + random.below(OUTAGE_MS_MAX);
      await injector.set(id, { clock: { rate } });
      await delay(outageMs);
      await injector.set(id, {});
      return `the clock of server ${id} ran at ${rate} of its speed for ${outageMs} ms`;
    },
  },
];
