import type { Calls } from '../client/api/calls.ts';
import { isZklError } from '../base/api/zkl-error.ts';
import { flag, onlyKnown } from '../base/options/validate.ts';
import type { AcquireOptions } from './internal/ownership/holding.ts';
import { RECIPE_CALL_OPTIONS, removeOwn, type OwnZnode } from './internal/ownership/own-znode.ts';
import { waitLimitOf, reasonOf, untilEvent } from './internal/until-aborted.ts';
import type { WatchEvent } from '../base/api/watch.ts';
import type { CreateResult } from '../base/api/results.ts';
import { SEND_CREATE, type AnyCreate, type Send } from '../base/call-markers/send-create.ts';
import { IGNORED_BY_HANDOVERS } from '../base/call-markers/ignored-by-handovers.ts';
import { afterHandovers, handOver, recipeWrite, takeOver } from './internal/handover.ts';
import { checkArguments } from '../base/options/call-arguments.ts';
import { requirePath } from '../base/options/path.ts';
import { failAs } from './internal/reword-error.ts';

export type { AcquireOptions } from './internal/ownership/holding.ts';

const PERSISTENT = { mode: 'persistent', [SEND_CREATE]: onlyIfAbsent } as const;

/**
 * A barrier at a path whose parent must exist: callers of `wait` block while its znode exists.
 *
 * Guarantees: every waiter continues once the barrier is lifted, even if it is raised again
 * immediately. A caller that started waiting while the barrier existed does not continue earlier.
 *
 * Not guaranteed: that the barrier is lifted if the process that raised it dies. For that, raise it
 * from a session with the option `ephemeral`.
 */
export class Barrier {
  readonly path: string;
  readonly #calls: Calls;
  /** The barrier znode, if this object created it. */
  #own: OwnZnode | undefined;

  /** @param calls - A client, or a session. */
  constructor(calls: Calls, path: string) {
    checkArguments('new Barrier(calls, path)', undefined, arguments[2]);
    this.path = requirePath(path);
    this.#calls = calls;
  }

  /**
   * Raises the barrier. Resolves with false if it was already raised.
   *
   * @param options - `ephemeral`: lift the barrier when the session expires or is closed. Requires
   *   a session. Default: false.
   */
  async raise(options: { readonly ephemeral?: boolean | undefined } = {}): Promise<boolean> {
    checkArguments('raise(options)', options, arguments[1]);
    onlyKnown('raise', options, ['ephemeral']);
    const isEphemeral = flag('ephemeral', options.ephemeral || undefined, false);
    const how = isEphemeral ? ({ mode: 'ephemeral' } as const) : PERSISTENT;
    const { created, stat } = await afterHandovers(this.#calls, this.path, () =>
      this.#calls.create(this.path, null, { ...how, ifAbsent: true }),
    );
    if (created) this.#own = { path: this.path, czxid: stat.czxid };
    return created;
  }

  /**
   * Lifts the barrier. Resolves with false if it was not raised. If this object raised the barrier,
   * it deletes only the znode that it created: a barrier that another client has raised since then
   * stays in place.
   */
  async lift(): Promise<boolean> {
    const own = this.#own;
    this.#own = undefined;
    const remove = (): Promise<boolean> => (own === undefined ? this.#delete() : removeOwn(this.#calls, own));
    const lifting = handOver(this.#calls, this.path, remove);
    // It is the application's write, so later handovers wait for it.
    using _ = recipeWrite(this.#calls);
    return await lifting.catch(failAs('lift'));
  }

  async #delete(): Promise<boolean> {
    try {
      await this.#calls.delete(this.path);
      return true;
    } catch (error) {
      if (isZklError(error, 'NO_NODE')) return false;
      throw error;
    }
  }

  /** Resolves when the barrier does not exist. */
  async wait(options: AcquireOptions = {}): Promise<void> {
    checkArguments('wait(options)', options, arguments[1]);
    using limit = waitLimitOf('wait', this.path, options, this.#calls, 'event');
    const { signal } = limit;
    await this.#untilLifted(signal);
    await takeOver(this.#calls, this.path, { signal });
  }

  async #untilLifted(signal: AbortSignal): Promise<void> {
    let stat;
    // The read is linearizable, so it sees any barrier that was raised before this call.
    try {
      stat = (await this.#calls.get(this.path, { ...RECIPE_CALL_OPTIONS, signal })).stat;
    } catch (error) {
      if (isZklError(error, 'NO_NODE')) return;
      throw reasonOf(error, signal);
    }
    const { czxid } = stat;
    const watch = this.#calls.watch(this.path, { ...IGNORED_BY_HANDOVERS, types: ['deleted'], from: czxid, signal });
    // A reset may show a newer barrier at the same path. Ours was lifted in that case too.
    const isLifted = (event: WatchEvent) =>
      event.type !== 'reset' || event.nodes.every((node) => node.stat.czxid !== czxid);
    await untilEvent(watch, isLifted, signal);
  }
}

/**
 * A persistent create with `ifAbsent` would make an implicit container persistent, and nobody would
 * lift that barrier. In any other mode, it only reports the existing znode.
 */
function onlyIfAbsent(create: AnyCreate, send: Send): Promise<CreateResult> {
  // A transaction cannot create parents, and a second write could take effect after later calls.
  if (create.kind !== 'create' || create.mode !== 'persistent') return send(create);
  const compares = [{ path: create.path, target: 'exists', operator: '=', operand: false }] as const;
  return send({ kind: 'transaction', compares, then: [create], else: [{ ...create, data: null, mode: 'container' }] });
}
