/** An event of a run. Most runs pass, so its text is only formatted on demand. */
export interface TraceEvent {
  readonly atMs: number;
  readonly text: () => string;
  /** `!` for a fault, and `*` for a consequence that a process has noticed. */
  readonly mark?: '!' | '*' | undefined;
  readonly site?: Site;
}

/** A stack, which V8 formats when it is first read. */
export type Site = { readonly stack?: string };

/** Events to show before and after each fault, and before the failure. */
const CONTEXT_EVENTS = 2;

/** Captures the stack of the code that called `callee`. */
export function siteOf(callee: (...values: never[]) => unknown): Site {
  const [site, limit] = [{}, Error.stackTraceLimit];
  Error.stackTraceLimit = 30;
  Error.captureStackTrace(site, callee);
  Error.stackTraceLimit = limit;
  return site;
}

/** The innermost frame of the user's own code, or else of a library. */
export function placeOf({ stack = '' }: Site): string {
  const frames = stack.split('\n').filter((line) => /^ +at .*:\d+:\d+/.test(line) && !/[ (]node:/.test(line));
  const own = frames.find(
    (line) => !/node_modules|testing.(dist|src.(simulation|virtual-time)).(?!.*\.test\.)/.test(line),
  );
  return (own ?? frames[0] ?? 'in Node.js').trim();
}

export function format({ atMs, text, mark }: TraceEvent): string {
  return `${(atMs / 1_000).toFixed(3).padStart(8)} s ${mark ?? ' '} ${text()}`;
}

/** The marked events, those around the faults, and the last ones. */
export function excerpt(trace: readonly TraceEvent[]): string[] {
  const isShown = (at: number): boolean =>
    trace[at]?.mark !== undefined ||
    at >= trace.length - CONTEXT_EVENTS ||
    trace.slice(Math.max(0, at - CONTEXT_EVENTS), at + CONTEXT_EVENTS + 1).some(({ mark }) => mark === '!');
  return trace.flatMap((event, at) => (isShown(at) ? format(event) : at === 0 || isShown(at - 1) ? '     ...' : []));
}

/** Describes the first event in which two traces differ, if there is one. */
export function difference(first: readonly TraceEvent[], second: readonly TraceEvent[]): string | undefined {
  for (let at = 0; at < Math.max(first.length, second.length); at++) {
    const [one, other] = [first[at], second[at]].map((event) => (event ? format(event) : '(the end)'));
    if (one !== other) return `first:  ${one}\nsecond: ${other}\n${placeOf(first[at]?.site ?? second[at]?.site ?? {})}`;
  }
  return undefined;
}
