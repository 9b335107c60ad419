import { inspect } from 'node:util';
import { withSourcePositions } from './source-maps.ts';

/** An event of a run. Most runs pass, so its text is only formatted on demand. */
export interface TraceEvent {
  readonly atMs: number;
  readonly text: () => string;
  /** `!` for a fault, and `*` for a consequence that a process has noticed. */
  readonly mark?: '!' | '*' | undefined;
  /** What a replay must repeat, besides the time. The text may differ in generated ids. */
  readonly key?: string;
  readonly site?: Site;
  readonly call?: { readonly by: string; readonly method: string };
  /** A replay need not repeat output, because packages print some warnings only once. */
  readonly isOutput?: boolean;
}

/** A stack, which V8 formats when it is first read. */
export type Site = { readonly stack?: string };

/** Events to show before and after each one that matters. */
const CONTEXT_EVENTS = 2;
/** The most events to show after the loss of a lock. */
const STALE_EVENTS_MAX = 20;
const TEXT_LENGTH_MAX = 240;

export const shorten = (text: string): string =>
  text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}...` : text;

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
  if (Object.prototype.toString.call(value) === '[object Response]') return `Response ${(value as Response).status}`;
  const { rows, rowCount, command, query } = Object(value) as Record<string, unknown>;
  if (Array.isArray(rows) && typeof command === 'string')
    return rows.length > 0 ? show(rows) : [command, rowCount].join(' ').trim();
  const depth = typeof query === 'function' ? -1 : 2;
  const text = inspect(value, { depth, breakLength: Infinity, compact: true, maxStringLength: 70, maxArrayLength: 8 });
  // The text is made after the run, when a signal may have another state than it had in the call.
  return shorten(text.replace(/AbortSignal \{ aborted: \w+ \}/g, 'AbortSignal'));
}

export function format({ atMs, text, mark }: TraceEvent): string {
  return `${(atMs / 1_000).toFixed(3).padStart(8)} s ${mark ?? ' '} ${text()}`;
}

/** The positions from each loss of a lock to the last remote call of its former holder. */
function staleWork(trace: readonly TraceEvent[]): number[] {
  return trace.flatMap(({ key = '' }, from) => {
    const [, name] = /^(.*) has lost$/.exec(key) ?? [];
    if (name === undefined) return [];
    const following = trace.slice(from, from + STALE_EVENTS_MAX);
    const regained = following.findIndex((event) => event.key === `${name} acquires`);
    const last = following.findLastIndex(({ call }, at) => call?.by === name && (regained < 0 || at < regained));
    return Array.from({ length: last + 1 }, (_, at) => from + at);
  });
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
  // If the last call repeats a side effect, the previous call of that method often caused it first.
  const method = trace[end]?.call?.method;
  const previous = trace.findLastIndex(({ call }, at) => at < end && call !== undefined && call.method === method);
  const related = new Set([previous, ...staleWork(trace)]);
  const isShown = (at: number): boolean =>
    trace[at]?.mark !== undefined ||
    related.has(at) ||
    centres.some((centre) => Math.abs(centre - at) <= CONTEXT_EVENTS);
  return trace.flatMap((event, at) => (isShown(at) ? format(event) : at === 0 || isShown(at - 1) ? '     ...' : []));
}

/** Describes the first event in which two traces differ in order or outcome, if there is one. */
export function difference(run: readonly TraceEvent[], replay: readonly TraceEvent[]): string | undefined {
  const isCompared = ({ isOutput }: TraceEvent): boolean => isOutput !== true;
  const [first, second] = [run.filter(isCompared), replay.filter(isCompared)];
  for (let at = 0; at < Math.max(first.length, second.length); at++) {
    if (first[at]?.atMs === second[at]?.atMs && first[at]?.key === second[at]?.key) continue;
    const [one, other] = [first[at], second[at]].map((event) => (event ? format(event) : '(the end)'));
    return `first:  ${one}\nsecond: ${other}\n${placeOf(first[at]?.site ?? second[at]?.site ?? {})}`;
  }
  return undefined;
}
