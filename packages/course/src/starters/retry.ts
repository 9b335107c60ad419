// Exercise 9: docs/course/9-exactly-once.md
import type { Result } from '@zkl/wire';

export interface Request {
  /** Each client numbers its requests from 1. A retry has the id of the original. */
  readonly id: number;
  readonly ordered: boolean;
}

/** What every server knows of the request's client. It is part of the replicated state. */
export interface Client {
  /** The client has confirmed the responses up to this id, so their results are deleted. */
  readonly confirmed: number;
  /** The highest id with a stored result, or 0 if no result is stored. */
  readonly newest: number;
  /** The stored result of a request: an object, whose `kind` is `error` if the write failed. */
  resultOf(id: number): Result | undefined;
}

export type Decision = 'apply' | Result | 'STALE_REQUEST' | 'OUT_OF_ORDER';

/** Decides on the next committed write. After `apply`, the server stores the result for you. */
export function decide(request: Request, client: Client): Decision {
  // YOUR TURN: this server applies every copy.
  return 'apply';
}
