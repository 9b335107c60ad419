import { endOf, type Block, type LogWrite, type Member, type MemberList, type ServerId } from '@zkl/consensus';
import { keyOf } from '../shared/zxid-key.ts';
import type { WorldServer } from './server.ts';
import { addressOf } from './common-server-options.ts';

/**
 * Tracks the member lists of a run: the committed ones, and those that may still be committed. It
 * reads them from the blocks that servers store and apply.
 */
export class MemberLists {
  /** The initial members, followed by every committed list. */
  readonly history: MemberList[];
  /** The ids of the servers that have ever been told to shut down gracefully. */
  readonly stoppedIds = new Set<ServerId>();
  readonly #servers: readonly WorldServer[];
  /** The lists that are stored somewhere and later than the last committed block, by zxid. */
  readonly #pending = new Map<number, MemberList>();

  constructor(initial: number, servers: readonly WorldServer[]) {
    const ids = Array.from({ length: initial }, (_, index) => index + 1);
    const members = ids.map((id) => ({ id, address: addressOf(id), wantsVote: true }));
    this.history = [{ voters: [ids], members, removed: [], highestId: initial }];
    this.#servers = servers;
  }

  get committed(): MemberList {
    return this.history.at(-1)!;
  }

  /** Whether any log has had a member list. */
  get isLogged(): boolean {
    return this.history.length > 1 || this.#pending.size > 0;
  }

  /** The member lists that are in effect on some server, or may still take effect. */
  get possible(): MemberList[] {
    const unwritten = this.#servers.flatMap(({ status }) =>
      status?.role === 'leading' && status.members?.isCommitted === false ? [status.members.list] : [],
    );
    return [this.committed, ...this.#pending.values(), ...unwritten];
  }

  /**
   * Notes a write to a log. Returns true if it has a member list that no server had stored before.
   */
  onWritten({ blocks }: LogWrite, committedKey: number): boolean {
    const { size } = this.#pending;
    for (const block of blocks) {
      const key = keyOf(endOf(block));
      if (block.members !== undefined && key > committedKey) this.#pending.set(key, block.members);
    }
    return this.#pending.size > size;
  }

  onCommitted(block: Block): void {
    if (block.members !== undefined) this.history.push(block.members);
    for (const key of this.#pending.keys()) if (key <= keyOf(endOf(block))) this.#pending.delete(key);
  }

  /** This server's entry in the committed member list, matched by id and address. */
  entryOf(server: WorldServer, list = this.committed): Member | undefined {
    return list.members.find(({ id, address }) => id === server.storedId && address === addressOf(server.id));
  }

  /**
   * Whether the other servers with intact data are a majority of every voter set that may apply.
   */
  hasQuorumWithout(victim: WorldServer): boolean {
    const others = this.#servers.filter((server) => server !== victim && !server.isAbsent && server.counts);
    return this.possible.every((list) => {
      const ids = others.map((server) => this.entryOf(server, list)?.id);
      return list.voters.every((set) => isMajority(set, ids));
    });
  }
}

export function isMajority(set: readonly ServerId[], ids: readonly (ServerId | undefined)[]): boolean {
  return 2 * set.filter((id) => ids.includes(id)).length > set.length;
}

export function describeList({ voters, members }: MemberList): string {
  const entries = members.map(({ id, address, wantsVote }) => `${id}=${address}${wantsVote ? '' : ' (observer)'}`);
  return `voters ${voters.map((set) => `[${set.join(' ')}]`).join(' -> ')} of ${entries.join(', ')}`;
}
