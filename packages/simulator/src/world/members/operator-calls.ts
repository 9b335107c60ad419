import { isZklError, type Client } from '@zkl/client-sdk';
import type { ServerId } from '@zkl/consensus';
import type { WorldServer } from '../server.ts';
import { describeList } from '../member-list-tracker.ts';
import type { MemberContext } from './context.ts';

/** Makes the operator's calls, one at a time, and checks what their results promise. */
export class Requests {
  readonly #context: MemberContext;
  #isCalling = false;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  get isIdle(): boolean {
    return !this.#isCalling;
  }

  remove(ids: readonly ServerId[]): void {
    const check = this.#removalCheck(ids);
    this.#call(`remove ${ids.join(' ')}`, 'removal', async ({ cluster }) => {
      await cluster.removeMembers(ids);
      check();
    });
  }

  transfer(to: ServerId | undefined): void {
    this.#call(`lead ${to ?? 'any'}`, 'transfer', async ({ cluster }) => {
      const leader = await cluster.transferLeadership(to);
      if (leader !== (to ?? leader))
        this.#context.violate('member-requests-hold', `leadership went to server ${leader} instead of ${to}`);
    });
  }

  leave({ run, storedId }: WorldServer): void {
    const server = run?.server;
    if (server === undefined || storedId === undefined) return;
    const check = this.#removalCheck([storedId]);
    run!.hasLeft = true;
    run!.process.soon(() => {
      server.leave().then(
        () => {
          this.#context.count('leave done');
          check();
        },
        () => this.#context.count('leave failed'),
      );
    });
  }

  /** A removal that is confirmed must be in a committed list with a single voter set. */
  #removalCheck(ids: readonly ServerId[]): () => void {
    const { lists } = this.#context;
    const since = lists.history.length - 1;
    return () => {
      const finals = lists.history.slice(since).filter(({ voters }) => voters.length === 1);
      if (finals.some(({ members }) => members.every(({ id }) => !ids.includes(id)))) return;
      const description = `the removal of ${ids.join(' ')} is confirmed with ${describeList(lists.committed)}`;
      this.#context.violate('member-requests-hold', description);
    };
  }

  #call(what: string, kind: string, work: (client: Client) => Promise<void>): void {
    if (this.#isCalling) return;
    this.#isCalling = true;
    const client = this.#context.makeClient();
    client.log(`asks: ${what}`);
    const call = async (): Promise<void> => {
      let outcome = 'done';
      try {
        await work(client.client);
      } catch (error) {
        if (!isZklError(error)) throw error;
        client.log(`${what} fails: ${error.message}`);
        outcome = error.code;
      }
      this.#context.count(`${kind} ${outcome}`);
      this.#context.after(0, () => {
        client.kill();
        this.#isCalling = false;
      });
    };
    client.process.soon(() => client.background(what, call));
  }
}
