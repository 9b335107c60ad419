import { fromBinary } from '@bufbuild/protobuf';
import type { Channel } from '@zkl/client-sdk/internal/channels';
import { AttachResponseSchema, ClusterService, type AttachLeader } from '@zkl/protocol';

type ReceivedList = Pick<AttachLeader, 'members' | 'membersZxid'>;

/** The addresses that one SDK client was given, and those of the latest member list it received. */
export class KnownAddresses {
  readonly #given: readonly string[];
  #latest: ReceivedList = { members: [], membersZxid: 0n };

  constructor(given: readonly string[]) {
    this.#given = given;
  }

  hasAnyOf(addresses: readonly string[]): boolean {
    const known = [...this.#given, ...this.#latest.members.map(({ address }) => address)];
    return known.some((address) => addresses.includes(address));
  }

  /** Wraps a client's channel to record the member lists that servers send on it. */
  watch(channel: Channel): Channel {
    const unary = channel.unary.bind(channel);
    channel.unary = (method, request, timeoutMs, onResult) =>
      unary(method, request, timeoutMs, (result) => {
        if (result.kind === 'answer' && method.name === ClusterService.method.listMembers.name)
          this.#onList(result.message as unknown as ReceivedList);
        onResult(result);
      });
    const openStream = channel.openStream!.bind(channel);
    channel.openStream = (method, listener) =>
      openStream(method, {
        onMessage: (message) => {
          this.#onList(fromBinary(AttachResponseSchema, message).leader);
          listener.onMessage(message);
        },
        onDrain: () => listener.onDrain(),
        onEnd: (end) => listener.onEnd(end),
      });
    return channel;
  }

  #onList(list: ReceivedList | undefined): void {
    if (list !== undefined && list.members.length > 0 && list.membersZxid >= this.#latest.membersZxid)
      this.#latest = list;
  }
}
