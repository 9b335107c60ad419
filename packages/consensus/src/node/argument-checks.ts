/** Checks of what an application passes to a node, which JavaScript callers get no types for. */
import type { StateMachine } from './ports.ts';

export const ASYNC_APPLY =
  'stateMachine.apply() must be synchronous, but returns a promise, which the node does not await. Proposals get no results, and state that changes after an await can be missing from reads and snapshots, or differ between replicas. Do asynchronous work before propose() or after it.';

/** The built-in class of a value. Unlike `instanceof`, it works across realms, such as in Jest. */
export function classOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

export function isBytes(value: unknown): boolean {
  return value instanceof Uint8Array || classOf(value) === 'Uint8Array';
}

export function isPromise(value: unknown): value is Promise<unknown> {
  return !Array.isArray(value) && classOf(value) === 'Promise';
}

export function checkBytes(value: unknown, subject: string): void {
  if (isBytes(value)) return;
  throw new TypeError(
    `${subject} must be a Uint8Array, not ${classOf(value)}. It was not stored: encode it, for example with Buffer.from().`,
  );
}

export function checkFunction(value: unknown, subject: string): void {
  if (typeof value !== 'function') throw new TypeError(`${subject} must be a function, not ${classOf(value)}.`);
}

/** `snapshot` and `restore` are not checked, because a short-lived node never calls them. */
export function checkStateMachine(machine: { readonly apply: StateMachine<unknown>['apply'] }): void {
  checkFunction(machine.apply, 'stateMachine.apply');
}

export function checkResults(results: unknown, isWanted: boolean): void {
  if (isWanted && (results === undefined || results === null)) {
    throw new TypeError('stateMachine.apply() returned nothing. Return an array with one result for each write.');
  }
}

export function checkSnapshot(chunks: Partial<Iterator<unknown>> | undefined): void {
  if (typeof chunks?.next === 'function' && classOf(chunks) !== 'AsyncGenerator') return;
  throw new TypeError(
    `stateMachine.snapshot() must return a synchronous iterator, such as [bytes].values(), not ${classOf(chunks)}.`,
  );
}
