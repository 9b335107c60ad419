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
  return (frames.find((line) => !line.includes('node_modules')) ?? frames[0] ?? 'in Node.js').trim();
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
  const centres = [...faults, ...successors.flatMap((at) => (at < 0 ? [] : at + 1)), trace.length - 1];
  const isShown = (at: number): boolean =>
    trace[at]?.mark !== undefined || centres.some((centre) => Math.abs(centre - at) <= CONTEXT_EVENTS);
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
