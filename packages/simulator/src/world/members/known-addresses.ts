import type { Channel } from '@zkl/client-sdk/channels';
import { ClusterService, type ListMembersResponse } from '@zkl/protocol';

/** The addresses that one SDK client was given, and those of the latest member list it received. */
export class KnownAddresses {
  readonly #given: readonly string[];
  #latest: Pick<ListMembersResponse, 'members' | 'membersZxid'> = { members: [], membersZxid: 0n };

  constructor(given: readonly string[]) {
    this.#given = given;
  }

  hasAnyOf(addresses: readonly string[]): boolean {
    const known = [...this.#given, ...this.#latest.members.map(({ address }) => address)];
    return known.some((address) => addresses.includes(address));
  }

  /** Reads the member lists that arrive on this channel. */
  watch(channel: Channel): Channel {
    const unary = channel.unary.bind(channel);
    channel.unary = (method, request, timeoutMs, onResult) =>
      unary(method, request, timeoutMs, (result) => {
        if (result.kind === 'answer' && method.name === ClusterService.method.listMembers.name) {
          const list = result.message as unknown as ListMembersResponse;
          if (list.membersZxid >= this.#latest.membersZxid) this.#latest = list;
        }
        onResult(result);
      });
    return channel;
  }
}
