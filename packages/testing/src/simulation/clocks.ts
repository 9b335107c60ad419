/**
 * Replaces the clocks that read the system's time without calling `Date.now` or `performance.now`.
 */
import { replace, type Sources } from '../virtual-time/virtual-globals.ts';
import { running } from './scheduler.ts';
import { wrap } from './wrap-builtins.ts';

type Zoned = Record<'toPlainDateTime' | 'toPlainDate' | 'toPlainTime', () => unknown>;
interface TemporalApi {
  readonly Now: { timeZoneId(): string };
  readonly Instant: { fromEpochMilliseconds(ms: number): { toZonedDateTimeISO(zone: string): Zoned } };
}

function mapGetter<T>(prototype: object, name: string, map: (real: T, self: object) => T): void {
  const original = Object.defineProperty({}, name, Object.getOwnPropertyDescriptor(prototype, name) ?? {});
  Object.defineProperty(prototype, name, {
    configurable: true,
    get(this: object) {
      return map(Reflect.get(original, name, this) as T, this);
    },
  });
}

function replaceDates({ wallClock }: Sources): void {
  globalThis.Date = Date.prototype.constructor = new Proxy(Date, {
    apply: (real) => new real(real.now()).toString(),
    construct: (real, values, target) =>
      Reflect.construct(real, values.length > 0 ? values : [real.now()], target) as Date,
  });
  globalThis.File = new Proxy(File, {
    construct: (real, [parts, name, options], target) =>
      Reflect.construct(real, [parts, name, { lastModified: wallClock()?.wallMs(), ...options }], target) as File,
  });
  const { prototype } = Intl.DateTimeFormat;
  mapGetter<(date?: number) => string>(
    prototype,
    'format',
    (real) =>
      (date = wallClock()?.wallMs()) =>
        real(date),
  );
  replace(prototype, (self, date) => (date === undefined && wallClock() ? (self as Intl.DateTimeFormat) : undefined), {
    formatToParts: (format) => format.formatToParts(Date.now()),
  });

  const temporal = Reflect.get(globalThis, 'Temporal') as TemporalApi | undefined;
  if (temporal === undefined) return;
  const instant = () => temporal.Instant.fromEpochMilliseconds(Date.now());
  const zoned = (zone = temporal.Now.timeZoneId()): Zoned => instant().toZonedDateTimeISO(zone);
  replace(temporal.Now, wallClock, {
    instant,
    zonedDateTimeISO: (_, zone?: string) => zoned(zone),
    plainDateTimeISO: (_, zone?: string) => zoned(zone).toPlainDateTime(),
    plainDateISO: (_, zone?: string) => zoned(zone).toPlainDate(),
    plainTimeISO: (_, zone?: string) => zoned(zone).toPlainTime(),
  });
}

function replacePerformance(): void {
  mapGetter<number>(Object.getPrototypeOf(performance) as object, 'timeOrigin', (real) => running()?.originMs ?? real);
  for (const name of ['duration', 'idleTime'])
    mapGetter<number>(performance.nodeTiming, name, (real) => running()?.monotonicMs() ?? real);
  // The creation of an event cannot be intercepted, so it gets the time of the first read.
  const stamps = new WeakMap<object, number>();
  mapGetter<number>(Event.prototype, 'timeStamp', (real, event) => {
    if (running() !== undefined && !stamps.has(event)) stamps.set(event, performance.now());
    return stamps.get(event) ?? real;
  });
  wrap(performance, ['mark'], (owner, real, [name, options]) =>
    real(name, { startTime: owner.monotonicMs(), ...(options as object) }),
  );
  wrap(performance, ['measure'], (owner, real, [name, start, end]) => {
    const options = (typeof start === 'object' ? { ...start } : { start }) as Record<string, unknown>;
    if (options['duration'] === undefined) options['end'] ??= end ?? owner.monotonicMs();
    return real(name, options);
  });
}

export function installClocks(sources: Sources): void {
  replaceDates(sources);
  replacePerformance();
  replace(process.hrtime, sources.process, { bigint: (owner) => BigInt(owner.monotonicMs() * 1e6) });
  replace(process, sources.process, {
    uptime: (owner) => owner.monotonicMs() / 1_000,
    hrtime(owner, [seconds, nanos]: [number, number] = [0, 0]) {
      const elapsed = owner.monotonicMs() * 1e6 - seconds * 1e9 - nanos;
      return [Math.floor(elapsed / 1e9), elapsed % 1e9];
    },
  });
}
