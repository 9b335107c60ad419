import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import type { WorldServer } from '../server.ts';
import type { MemberContext } from './context.ts';
import type { Machines } from './machines.ts';
import { describeList } from '../member-list-tracker.ts';
import { DEFAULT_GRACE_MS, type RollingSettings } from '../member-settings.ts';

/**
 * Models an autoscaling group, which knows nothing about votes: it starts a server, waits until all
 * servers are ready, stops another one gracefully, and deletes that machine.
 *
 * Without faults, that must never cost the quorum. With faults, a stop can fall into a partition,
 * so a stopped server that the cluster still needs is started again.
 */
export class RollingReplacement {
  readonly #context: MemberContext;
  readonly #settings: RollingSettings;
  readonly #machines: Machines;
  #steps: Generator<void> | undefined;

  constructor(context: MemberContext, settings: RollingSettings, machines: Machines) {
    this.#context = context;
    this.#settings = settings;
    this.#machines = machines;
  }

  get isIdle(): boolean {
    return this.#steps === undefined;
  }

  /**
   * Whether the operator may remove replaced members: only after the last replacement, and not if
   * the servers must do it themselves. They must if none can miss a stop notice and each stopped
   * voter has a successor. An even number of servers grows to one more voter, which has none.
   */
  allowsCleanUp(isEnding: boolean): boolean {
    const isAutomatic = this.#isFaultless && !this.#settings.stopsFirst && this.#context.settings.servers % 2 === 1;
    return isEnding && this.isIdle && !isAutomatic;
  }

  /** Starts to replace `victim`. Returns false if that is not possible at the moment. */
  begin(victim: WorldServer): boolean {
    if (!this.isIdle || this.#machines.free.length === 0) return false;
    this.#steps = this.#replace(victim);
    return true;
  }

  /** Takes the next step of the current machine replacement, if that step is due. */
  advance(): void {
    if (this.#steps?.next().done === true) this.#steps = undefined;
  }

  get #isFaultless(): boolean {
    const { settings, members } = this.#context;
    // A server that is given too little time to stop cannot transfer its vote.
    if (this.#settings.shutdownGraceMs < DEFAULT_GRACE_MS) return false;
    return settings.faultEvery === 0 && members.interruptRate === 0 && settings.operatorErrors.length === 0;
  }

  /** The number of voters whose machines the simulated operator has not deleted. */
  get #votes(): number {
    const { lists } = this.#context;
    const ids = this.#machines.present.map((server) => lists.entryOf(server)?.id);
    return lists.committed.voters.at(-1)!.filter((id) => ids.includes(id)).length;
  }

  *#replace(victim: WorldServer): Generator<void> {
    yield* this.#untilReady();
    const votes = this.#votes;
    // With fewer than three voters, stopping one before its replacement starts would lose the
    // quorum.
    const stopsFirst = this.#settings.stopsFirst && votes >= 3;
    if (!stopsFirst) yield* this.#startServer();
    if (!(yield* this.#stopServer(victim))) return;
    if (stopsFirst) yield* this.#startServer();
    if (this.#votes < votes) this.#fail(`${this.#votes} of ${votes} voters run after a replacement`);
    this.#context.count('replaced by readiness');
  }

  *#startServer(): Generator<void> {
    const [server] = this.#context.random.shuffled(this.#machines.free);
    if (server === undefined) return;
    this.#machines.add(server, false);
    yield* this.#untilReady();
  }

  *#untilReady(): Generator<void> {
    while (![...this.#machines.wanted].every(({ isReady }) => isReady)) yield;
    let isDue = false;
    this.#context.after(this.#context.random.below(1 + this.#settings.delayMs * UNITS_PER_MS), () => (isDue = true));
    while (!(isDue as boolean)) yield;
  }

  /** Shuts down the server that is being replaced. Returns false if it had to be started again. */
  *#stopServer(victim: WorldServer): Generator<void, boolean> {
    const machines = this.#machines;
    while (!victim.isReady) yield;
    victim.stop();
    victim.isAbsent = true;
    while (victim.isRunning) yield;
    if (!this.#context.lists.hasQuorumWithout(victim)) this.#fail(`the stop of machine ${victim.id} ends the quorum`);
    if (!this.#isFaultless && !machines.canTakeAway(victim)) {
      machines.add(victim, false);
      return false;
    }
    machines.delete(victim);
    return true;
  }

  #fail(message: string): void {
    const { lists } = this.#context;
    if (this.#isFaultless) this.#context.violate('replacement-is-safe', `${message}: ${describeList(lists.committed)}`);
  }
}
