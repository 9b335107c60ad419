import { inspect } from 'node:util';
import { withSourcePositions } from './source-maps.js';

/** An event of a run. Most runs pass, so its text is only formatted on demand. */
export interface TraceEvent {
  readonly atMs: number;
  readonly text: () => string;
  /** `!` for a fault, and `*` for a consequence that a process has noticed. */
  readonly mark?: '!' | '*' | undefined;
  /** What a replay must repeat, besides the time. The text may differ in generated ids. */
  readonly key?: string;
  readonly site?: Site;
}

/** A stack, which V8 formats when it is first read. */
export type Site = { readonly stack?: string };

/** Events to show before and after each one that matters. */
const CONTEXT_EVENTS = 2;

const OWN_FRAME =
  /[ (]node:|at (\w+\.)?value |testing.(dist|simulation\.|src.(simulation|virtual-time)(?!.*\.test\.))|zkl-test-bundle/;

/** Captures the stack of the code that called `callee`. */
export function siteOf(callee: (...values: never[]) => unknown, frames = 30): Site {
  const [site, limit] = [{}, Error.stackTraceLimit];
  Error.stackTraceLimit = frames;
  Error.captureStackTrace(site, callee);
  Error.stackTraceLimit = limit;
  return site;
}

/** The innermost frame of the user's own code, or else of a library. */
export function placeOf({ stack = '' }: Site): string {
  const frames = stack.split('\n').filter((line) => /^ +at .*:\d+:\d+/.test(line) && !OWN_FRAME.test(line));
  return withSourcePositions(frames.find((line) => !line.includes('node_modules')) ?? frames[0] ?? 'in Node.js').trim();
}

/**
 * A value in one short line. Of a driver's result it shows the rows, and of a connection the class.
 */
export function show(value: unknown): string {
  const { rows, rowCount, command, query } = Object(value) as Record<string, unknown>;
  if (Array.isArray(rows) && typeof command === 'string')
    return rows.length > 0 ? show(rows) : [command, rowCount].join(' ').trim();
  const depth = typeof query === 'function' ? -1 : 2;
  return inspect(value, { depth, breakLength: Infinity, compact: true, maxStringLength: 70, maxArrayLength: 8 }).slice(
    0,
    120,
  );
}

export function format({ atMs, text, mark }: TraceEvent): string {
  return `${(atMs / 1_000).toFixed(3).padStart(8)} s ${mark ?? ' '} ${text()}`;
}

/** The marked events, and those around each fault, the next acquisition after it, and the end. */
export function excerpt(trace: readonly TraceEvent[]): string[] {
  const faults = trace.flatMap(({ mark }, at) => (mark === '!' ? at : []));
  const successors = faults.map((from) =>
    trace.findIndex(({ text }, at) => at > from && text().includes(' acquires ')),
  );
  // The marked lines at the end say who holds and who waits. The events before them led there.
  const end = trace.findLastIndex(({ mark }) => mark === undefined);
  const centres = [...faults, ...successors.flatMap((at) => (at < 0 ? [] : at + 1)), end];
  const isShown = (at: number): boolean =>
    trace[at]?.mark !== undefined || centres.some((centre) => Math.abs(centre - at) <= CONTEXT_EVENTS);
  return trace.flatMap((event, at) => (isShown(at) ? format(event) : at === 0 || isShown(at - 1) ? '     ...' : []));
}

/** Describes the first event in which two traces differ in order or outcome, if there is one. */
export function difference(first: readonly TraceEvent[], second: readonly TraceEvent[]): string | undefined {
  for (let at = 0; at < Math.max(first.length, second.length); at++) {
    if (first[at]?.atMs === second[at]?.atMs && first[at]?.key === second[at]?.key) continue;
    const [one, other] = [first[at], second[at]].map((event) => (event ? format(event) : '(the end)'));
    return `first:  ${one}\nsecond: ${other}\n${placeOf(first[at]?.site ?? second[at]?.site ?? {})}`;
  }
  return undefined;
}
