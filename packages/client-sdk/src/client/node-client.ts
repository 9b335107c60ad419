import type { CloseOptions } from '../base/options/close-options.ts';
import type { ResolvedOptions } from '../engine/shared/resolve-options.ts';
import { STREAMING } from '../engine/stream/connection/node-streaming-parts.ts';
import { HAS_ASYNC_CONTEXT } from '../engine/work/async-task-context.ts';
import { WriteOrigins } from '../engine/stream/writes/write-task-attribution.ts';
import type { OpenChannel } from '../transport/channel/channel.ts';
import type { ExitGuard } from '../transport/node/flush-on-exit.ts';
import { INTERNALS } from './internals.ts';
import { pollMembersWhileIdle } from './poll-members.ts';
import { ZklClient } from './zkl-client.ts';

/** The client for Node.js, whose process can exit before `close` has finished. */
export class NodeClient extends ZklClient {
  readonly #exitGuard: ExitGuard;
  #disarm: (() => void) | undefined;

  constructor(options: ResolvedOptions, open: OpenChannel, exitGuard: ExitGuard) {
    super(options, open, STREAMING);
    this.#exitGuard = exitGuard;
    if (HAS_ASYNC_CONTEXT) this.caller.clusterAccess.activity.origins = new WriteOrigins();
    pollMembersWhileIdle(this.caller);
  }

  override close(options: CloseOptions = {}): Promise<void> {
    this.#disarm ??= this.#exitGuard.arm(() => this.#onExit());
    return super.close(options);
  }

  protected override async release(): Promise<void> {
    await super.release();
    this.#disarm?.();
  }

  /**
   * While a function is running, the sessions are left to expire, because its file writes and
   * worker threads continue until the process is gone. Handles do not count: nothing shows that
   * their holder still works.
   */
  #onExit(): void {
    for (const each of [this, ...this.sessions]) each[INTERNALS].caller?.handover.onExit();
    if (this[INTERNALS].drain.isIdle) for (const session of this.sessions) void session.close();
    for (const each of [this, ...this.sessions]) each[INTERNALS].caller?.pipeline.flush();
  }
}
