/** Executes a generated program, and notes each rule of the manual that it breaks. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Session } from '@zkl/client-sdk';
import type { Program, Step, Use } from './program.ts';
import { HANDLES, JOBS, LOOPS, RUN, type Body, type Sdk } from './recipes.ts';

export type Rule =
  | 'work starts after close'
  | 'a running function is refused'
  | 'unfinished work succeeds'
  | 'finished work fails'
  | 'a nested signal is aborted first'
  | 'an own error is replaced'
  | 'an entry is left behind'
  | 'a call never settles'
  | 'a healthy instance is not listed'
  | 'a view fails at the start';

/** What one function has done. */
export interface Frame {
  readonly use: Use;
  readonly outer: readonly Frame[];
  state: 'waiting' | 'running' | 'returned' | 'threw';
  signal?: AbortSignal | undefined;
  /** It saw an abort, or the shutdown kept a nested function from finishing. */
  isUnfinished?: boolean;
  /** A shutdown has aborted a signal that it, or a function in it, had taken. */
  mayFail?: boolean;
  hasResolved?: boolean;
  /** The code, or else the name, of the error with which the recipe has rejected. */
  error?: unknown;
  isRecorded?: boolean;
}

export interface ExecutionEvents {
  onStep(): void;
  onBroken(rule: Rule, name: string): void;
}

/** Reads a signal without the client noticing. */
const peek = (signal?: AbortSignal): boolean => !!signal && Reflect.get(AbortSignal.prototype, 'aborted', signal);
const isAwaitedByClose = ({ use }: Frame): boolean => !HANDLES.includes(use.kind);

export class Execution {
  readonly frames: Frame[] = [];
  readonly #sdk: Sdk;
  readonly #client: Client;
  readonly #program: Program;
  readonly #events: ExecutionEvents;
  /** Without an outage, only the shutdown can be the cause of a failure. */
  readonly #isHealthy: boolean;
  #session: Promise<Session> | undefined;
  #closedAtMs: number | undefined;

  constructor(sdk: Sdk, client: Client, program: Program, events: ExecutionEvents) {
    this.#sdk = sdk;
    this.#client = client;
    this.#program = program;
    this.#events = events;
    this.#isHealthy = program.faults.every(({ kind }) => kind === 'close');
  }

  get isClosed(): boolean {
    return this.#closedAtMs !== undefined;
  }

  async run(): Promise<void> {
    await Promise.allSettled(this.#program.uses.map((use) => this.#use(use, [])));
  }

  close(): Promise<void> {
    this.#closedAtMs = performance.now();
    return this.#client.close();
  }

  async #use(use: Use, outer: readonly Frame[]): Promise<void> {
    const frame: Frame = { use, outer, state: 'waiting' };
    const own = new Error('insufficient funds');
    let thrown: unknown;
    this.frames.push(frame);
    this.#events.onStep();
    const body: Body = (held) =>
      this.#body(frame, held, own).catch((error: unknown) => {
        frame.state = 'threw';
        throw (thrown = error);
      });
    try {
      await RUN[use.kind](this.#sdk, this.#client, use.name, body);
      frame.hasResolved = true;
    } catch (error) {
      frame.error = (error as { code?: unknown }).code ?? (error as Error).name;
      if (this.#isHealthy && thrown === own && error !== own) this.#broke('an own error is replaced', frame);
      throw error;
    } finally {
      this.#judge(frame);
    }
  }

  #judge(frame: Frame): void {
    const { use, outer, state, hasResolved, isUnfinished } = frame;
    const isLoop = LOOPS.includes(use.kind);
    if (use.kind === 'withLock' || use.kind === 'runOnce') {
      if (hasResolved && isUnfinished) this.#broke('unfinished work succeeds', frame);
      // A record cannot be taken back, so a job also gives way to the functions around it.
      const suspects = use.kind === 'runOnce' ? [frame, ...outer] : [frame];
      const mayFail = suspects.some((each) => each.mayFail || (each !== frame && peek(each.signal)));
      if (this.#isHealthy && state === 'returned' && !hasResolved && !mayFail)
        this.#broke('finished work fails', frame);
    }
    if (!this.#isHealthy) return;
    const isUnrecordable = use.kind === 'runOnce' && outer.some((each) => each.mayFail || peek(each.signal));
    if (state === 'waiting' && !isLoop && !isUnrecordable && outer.some(isAwaitedByClose))
      this.#broke('a running function is refused', frame);
    for (const each of outer) {
      if (state === 'waiting' || isUnfinished) each.isUnfinished = each.mayFail = true;
      if (frame.mayFail || (isLoop && this.isClosed)) each.mayFail = true;
    }
  }

  async #body(frame: Frame, held: Parameters<Body>[0], own: Error): Promise<void> {
    const { use, outer } = frame;
    frame.state = 'running';
    if (this.isClosed && !outer.some(isAwaitedByClose)) this.#broke('work starts after close', frame);
    if (use.signal === 'outer') {
      const owners = outer.filter((each) => this.#isHealthy || (isAwaitedByClose(each) && each.use.signal !== 'outer'));
      frame.signal = owners.findLast(({ signal }) => signal)?.signal;
    } else if (use.signal !== 'ignore') frame.signal = held.signal;
    try {
      for (const step of use.steps) {
        if (frame.signal?.aborted) break;
        this.#events.onStep();
        await this.#step(frame, step);
      }
    } finally {
      if (peek(frame.signal)) this.#onAborted(frame);
    }
    if (use.throws) throw own;
    frame.state = 'returned';
  }

  #onAborted(frame: Frame): void {
    frame.isUnfinished = frame.mayFail = true;
    if (!this.#isHealthy || frame.use.signal === 'outer') return;
    const isEarly = performance.now() - this.#closedAtMs! < this.#program.drainTimeoutMs / 2 - 1;
    const isStillLive = (each: Frame): boolean =>
      (each.signal !== undefined && !peek(each.signal)) || (JOBS.includes(each.use.kind) && isEarly);
    if (frame.outer.filter(isAwaitedByClose).some(isStillLive)) this.#broke('a nested signal is aborted first', frame);
  }

  async #step(frame: Frame, step: Step): Promise<void> {
    const frames = [...frame.outer, frame];
    if (step.kind === 'work')
      return sleep(step.ms, undefined, { signal: frame.use.signal === 'pass' ? frame.signal : undefined });
    try {
      if (step.kind === 'nested') return await this.#use(step.use, frames);
      const calls = step.via === 'client' ? this.#client : await (this.#session ??= this.#client.session());
      await calls.put('/data', frame.use.name);
    } catch (error) {
      if (step.kind === 'nested' && step.swallows) return;
      if (step.kind === 'call' && this.#isHealthy && frames.some(isAwaitedByClose))
        this.#broke('a running function is refused', frame);
      throw error;
    }
  }

  #broke(rule: Rule, { use }: Frame): void {
    this.#events.onBroken(rule, use.name);
  }
}
