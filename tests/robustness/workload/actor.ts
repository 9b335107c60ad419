import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@zkl/client-sdk';
import { isZklError } from '@zkl/client-sdk';
import type { HistoryRecorder } from '../history/history-recorder.ts';
import type { Caller } from './caller.ts';
import type { ContendedKeys } from './contended-keys.ts';
import type { Random } from './random.ts';

/** The context in which an actor of a workload runs. */
export interface ActorContext {
  /** The znode below which this workload reads and writes. */
  readonly root: string;
  readonly keys: ContendedKeys;
  readonly recorder: HistoryRecorder;
  readonly random: Random;
  /** Aborted when the workload ends. Actors then finish their current call and return. */
  readonly signal: AbortSignal;
  /** The longest pause after a call, in milliseconds. */
  readonly pauseMsMax: number;
  /** The deadline of calls, in milliseconds. */
  readonly timeoutMs: number;
}

/** A simulated user of the cluster, which repeats one kind of operation until the workload ends. */
export type Actor = (context: ActorContext, caller: Caller, client: Client) => Promise<void>;

/** Repeats an action, with random pauses, until the workload ends. */
export async function repeat(context: ActorContext, act: () => Promise<unknown>): Promise<void> {
  while (!context.signal.aborted) {
    await act();
    await pause(context);
  }
}

export async function pause({ pauseMsMax, random }: ActorContext): Promise<void> {
  if (pauseMsMax > 0) await delay(random.next() * pauseMsMax);
}

/**
 * Runs an unrecorded SDK call, and returns undefined if it fails with a ZklError, a timeout or an
 * abort. Any other error is a bug, and is rethrown.
 */
export async function tolerating<T>(act: () => Promise<T>): Promise<T | undefined> {
  try {
    return await act();
  } catch (error) {
    if (isZklError(error) || (error instanceof Error && ['TimeoutError', 'AbortError'].includes(error.name)))
      return undefined;
    throw error;
  }
}
