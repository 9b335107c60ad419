import type { Calls, Client, Watch, WatchEvent, WatchStep } from '@zkl/client-sdk';
import type { HistoryRecord, WatchedChange } from '@zkl/simulator/history';
import { nowUs } from '../../history/history-recorder.ts';
import { tolerating, type ActorContext } from '../actor.ts';
import { zxidNumber, seenOf, textOf } from '../caller.ts';

/**
 * The longest time before a watcher disconnects and resumes from its last zxid, in milliseconds.
 */
const STAY_MS_MAX = 10_000;

type Scope = 'node' | 'children' | 'subtree';

/** The path and scope to watch, and whether the watcher periodically disconnects. */
export interface WatchPlan {
  /** Called each time that the watch is opened. */
  readonly path: () => string;
  readonly scope: Scope;
  readonly leaves: boolean;
}

/**
 * Records every event of one watch. It can periodically close the watch and resume from its last
 * zxid on another stream, like a restarted process. No event may be missed in between.
 */
export class Watcher {
  readonly #context: ActorContext;
  readonly #name: string;
  readonly #client: Client;
  readonly #plan: WatchPlan;
  readonly #ended = new Set<number>();
  #watches = 0;
  /** The watcher has received all events up to this zxid. */
  #receivedZxid = 0n;
  #isEnding = false;
  #leave: AbortController = new AbortController();
  #done: Promise<void> = Promise.resolve();

  constructor(context: ActorContext, name: string, client: Client, plan: WatchPlan) {
    this.#context = context;
    this.#name = name;
    this.#client = client;
    this.#plan = plan;
  }

  /** Opens the watch, and resolves once it is established. */
  async start(): Promise<void> {
    const watch = this.#open(this.#client, undefined);
    const since = await watch.ready();
    this.#done = this.#follow(watch, since);
  }

  /**
   * Waits until the watcher has received all events up to a zxid, and stops it. Rejects on a
   * timeout.
   */
  async end(upTo: bigint, timeoutMs: number): Promise<void> {
    this.#isEnding = true;
    const deadline = performance.now() + timeoutMs;
    while (this.#receivedZxid < upTo) {
      if (performance.now() > deadline) {
        throw new Error(
          `a watch of ${this.#plan.path()} (${this.#plan.scope}) was told up to ${this.#receivedZxid} in ${timeoutMs} ms, and not up to ${upTo}`,
        );
      }
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    await this.stop();
  }

  async stop(): Promise<void> {
    this.#isEnding = true;
    this.#leave.abort();
    await this.#done;
  }

  #open(calls: Calls, from: bigint | undefined): Watch {
    const { path, scope } = this.#plan;
    this.#leave = new AbortController();
    return calls.watch(path(), { scope, from, data: true, stat: true, previousData: true, signal: this.#leave.signal });
  }

  async #follow(watch: Watch, since: bigint): Promise<void> {
    let current = watch;
    this.#receivedZxid = since;
    for (;;) {
      this.#watches += 1;
      const { path, scope } = this.#plan;
      this.#record({ event: 'opened', path: path(), scope, since: zxidNumber(this.#receivedZxid) });
      const leave = this.#leave;
      const timer = this.#plan.leaves
        ? setTimeout(() => this.#isEnding || leave.abort(), this.#context.random.below(STAY_MS_MAX))
        : undefined;
      await tolerating(async () => {
        for await (const step of current.steps()) this.#onStep(step);
      });
      clearTimeout(timer);
      if (this.#isEnding && leave.signal.aborted) return;
      current = this.#open(this.#client, this.#receivedZxid);
    }
  }

  #onStep(step: WatchStep): void {
    const zxid = zxidNumber(step.zxid);
    if (step.kind === 'events') {
      this.#record({ event: 'batch', zxid, events: step.events.map(toChange) });
      for (const event of step.events) this.#noteEnd(event, zxid);
    } else if (step.kind === 'progress') this.#record({ event: 'progress', zxid });
    else {
      const nodes = step.reset.nodes.map(({ path, stat, data }) => ({ path, value: textOf(data), ...seenOf(stat) }));
      this.#record({ event: 'reset', zxid, nodes });
    }
    this.#receivedZxid = step.zxid;
  }

  /**
   * Records the end of a session when its ephemeral znode is deleted, which no actor does
   * explicitly.
   */
  #noteEnd({ type, stat }: Exclude<WatchEvent, { type: 'reset' }>, zxid: number): void {
    if (type !== 'deleted' || stat === undefined || stat.ephemeralOwner === 0n) return;
    const session = zxidNumber(stat.ephemeralOwner);
    if (this.#ended.has(session)) return;
    this.#ended.add(session);
    this.#context.recorder.record({ kind: 'session', client: this.#name, session, at: nowUs(), event: 'ended', zxid });
  }

  #record(fields: object): void {
    const record = {
      kind: 'watch',
      client: this.#name,
      watch: `${this.#name}#${this.#watches}`,
      at: nowUs(),
      ...fields,
    };
    this.#context.recorder.record(record as HistoryRecord);
  }
}

function toChange(event: Exclude<WatchEvent, { type: 'reset' }>): WatchedChange {
  const { type, path } = event;
  return {
    type,
    path,
    ...(type === 'deleted' ? {} : { value: textOf(event.data) }),
    ...(event.stat === undefined ? {} : { version: event.stat.version }),
    ...(type === 'created' ? {} : { previous: textOf(event.previousData) }),
  };
}
