import type { Endpoint } from './endpoint.js';
import type { Histories } from './histories.js';
import type { Router } from './router.js';

/** Between two attempts to learn the members, at least, in milliseconds. */
const PAUSE_MS = 250;
/** How long a server may take to say who leads before another one is asked, in milliseconds. */
const ASK_TIMEOUT_MS = 400;

/**
 * Keeps the members' addresses known: asks for them after the first reply, when a reply names a leader whose address is not
 * known, and when the epoch changed. In the background: no call waits for it, and its failure fails none.
 */
export class Discovery {
  readonly #router: Router;
  readonly #histories: Histories;
  #known = false;
  #epoch = 0;
  #isListing = false;
  /** Who waits for the answer of {@link Discovery.askAnother}. */
  #asking: Set<() => void> | undefined;
  #nextAtMs = 0;
  #closed = false;

  constructor(router: Router, histories: Histories) {
    this.#router = router;
    this.#histories = histories;
  }

  /** A server has answered: it can be asked. */
  afterReply(endpoint: Endpoint): void {
    const { leaderId, epoch } = this.#router;
    const leaderUnknown = leaderId !== 0 && this.#router.byServerId(leaderId) === undefined;
    if (this.#known && !leaderUnknown && this.#epoch === epoch) return;
    if (this.#closed || this.#isListing || performance.now() < this.#nextAtMs) return;
    void this.#list(endpoint, epoch);
  }

  /**
   * Asks another server than this one, which is silent, who leads. One question at a time, for all who ask.
   *
   * @param onTold - Called once the router knows the answer; not at all when there is none.
   */
  askAnother(silent: Endpoint, onTold: () => void): void {
    if (this.#asking !== undefined) {
      this.#asking.add(onTold);
      return;
    }
    const endpoint = this.#router.otherThan(silent);
    if (this.#closed || endpoint === undefined) return;
    const told = new Set([onTold]);
    this.#asking = told;
    void this.#histories.ask(endpoint, ASK_TIMEOUT_MS).then((result) => {
      this.#asking = undefined;
      if (this.#closed || result.kind !== 'answer') return;
      endpoint.answered();
      if (!this.#histories.admits(endpoint, result.message)) return;
      this.#router.learn(endpoint, result.message);
      for (const tell of told) tell();
    });
  }

  close(): void {
    this.#closed = true;
  }

  async #list(endpoint: Endpoint, epoch: number): Promise<void> {
    this.#nextAtMs = performance.now() + PAUSE_MS;
    this.#isListing = true;
    const result = await this.#histories.ask(endpoint);
    this.#isListing = false;
    if (this.#closed || result.kind !== 'answer' || !this.#histories.admits(endpoint, result.message)) return;
    this.#known = true;
    this.#epoch = epoch;
    this.#router.learnMembers(result.message.members);
    this.#router.learn(endpoint, result.message);
    // The next stream, or call, may go there at once.
    const leader = this.#router.byServerId(this.#router.leaderId);
    if (leader !== undefined && !leader.isAvoided) this.#histories.vouchesFor(leader);
  }
}
