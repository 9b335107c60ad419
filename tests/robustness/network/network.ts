import { connect } from 'node:net';
import type { Dial } from '@zkl/client-sdk';
import type { ClusterMember } from '@zkl/cli/cluster';
import { Random } from '../workload/random.ts';
import { LinkProxy } from './link-proxy.ts';
import { Path, type PathFaultSpec } from './path.ts';

/** A node of the simulated network: a server's id, or `clients` for all clients together. */
export type NetworkNode = number | 'clients';

/**
 * A faulty network between real server processes and their clients. It is a TCP proxy for every
 * ordered pair, so it needs neither root nor network namespaces. Each server gets its own member
 * list, in which the other servers have the addresses of its proxies.
 *
 * A fault from A to B affects that direction of every connection between the two, whichever opened
 * it.
 */
export class Network implements AsyncDisposable {
  readonly #ids: readonly number[];
  readonly #paths = new Map<string, Path>();
  readonly #proxies = new Map<string, LinkProxy>();
  /**
   * Maps each server's real port, and the ports of the proxies that lead to it, to the server's id.
   */
  readonly #owners = new Map<number, number>();

  private constructor(ids: readonly number[], random: Random) {
    this.#ids = ids;
    for (const from of this.networkNodes) {
      for (const to of this.networkNodes) if (from !== to) this.#paths.set(key(from, to), new Path(random));
    }
  }

  /** @param size - The number of servers, whose ids start at 1. */
  static async open(size: number, seed: number): Promise<Network> {
    const ids = Array.from({ length: size }, (_, index) => index + 1);
    const network = new Network(ids, new Random(seed));
    for (const to of ids) {
      for (const from of network.networkNodes) {
        if (from === to) continue;
        const proxy = await LinkProxy.open(network.#path(from, to), network.#path(to, from));
        network.#proxies.set(key(from, to), proxy);
        network.#owners.set(proxy.port, to);
      }
    }
    return network;
  }

  get networkNodes(): readonly NetworkNode[] {
    return [...this.#ids, 'clients'];
  }

  get ids(): readonly number[] {
    return this.#ids;
  }

  /**
   * Returns the flags with which a server listens on its real port and reaches its peers through
   * proxies. It advertises the clients' proxy as its own address.
   */
  readonly serverArgs = (member: ClusterMember): readonly string[] => {
    const port = member.address.slice(member.address.lastIndexOf(':') + 1);
    this.#owners.set(Number(port), member.id);
    for (const from of this.networkNodes) {
      const proxy = this.#proxies.get(key(from, member.id));
      if (proxy !== undefined) proxy.target = Number(port);
    }
    const members = this.#ids.map(
      (to) => `${to}=127.0.0.1:${this.#proxy(to === member.id ? 'clients' : member.id, to).port}`,
    );
    return ['--members', members.join(','), '--host', '127.0.0.1', '--port', port];
  };

  /** The addresses at which clients reach the servers. */
  get endpoints(): readonly string[] {
    return this.#ids.map((id) => `127.0.0.1:${this.#proxy('clients', id).port}`);
  }

  /**
   * Connects a client through the clients' proxy, whichever address of the server it has
   * discovered.
   */
  readonly dial: Dial = ({ host, port }) => {
    const owner = this.#owners.get(port);
    return connect({ host, port: owner === undefined ? port : this.#proxy('clients', owner).port, noDelay: true });
  };

  /** Injects a fault into the traffic in one direction. */
  oneWay(from: NetworkNode, to: NetworkNode, spec: PathFaultSpec): void {
    this.#path(from, to).set(spec);
  }

  /** Injects a fault into the traffic in both directions. */
  between(one: NetworkNode, other: NetworkNode, spec: PathFaultSpec): void {
    this.oneWay(one, other, spec);
    this.oneWay(other, one, spec);
  }

  /**
   * Blocks all traffic between two groups. Nodes that are in neither group can still reach
   * everyone.
   */
  partition(side: readonly NetworkNode[], other: readonly NetworkNode[]): void {
    for (const a of side) for (const b of other) if (a !== b) this.between(a, b, { blocked: true });
  }

  /** Injects the same fault between every pair of the given nodes. Default: all servers. */
  everywhere(spec: PathFaultSpec, networkNodes: readonly NetworkNode[] = this.#ids): void {
    for (const a of networkNodes) for (const b of networkNodes) if (a !== b) this.oneWay(a, b, spec);
  }

  /**
   * Removes all faults, and delivers the buffered data. With `cut`, connections on blocked paths
   * are reset instead, and their data is lost.
   */
  heal(options: { readonly cut?: boolean } = {}): void {
    if (options.cut === true) {
      for (const [name, proxy] of this.#proxies) {
        const [from, to] = name.split('>') as [string, string];
        const isBlocked = [key(from, to), key(to, from)].some((path) => this.#paths.get(path)?.isBlocked === true);
        if (isBlocked) proxy.cut();
      }
    }
    for (const path of this.#paths.values()) path.set({});
  }

  /** Resets the connections between two nodes, and returns their number. */
  cut(one: NetworkNode, other: NetworkNode): number {
    return [key(one, other), key(other, one)].reduce((sum, name) => sum + (this.#proxies.get(name)?.cut() ?? 0), 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#proxies.values()].map((proxy) => proxy.close()));
  }

  #path(from: NetworkNode, to: NetworkNode): Path {
    return this.#paths.get(key(from, to)) as Path;
  }

  #proxy(from: NetworkNode, to: number): LinkProxy {
    return this.#proxies.get(key(from, to)) as LinkProxy;
  }
}

function key(from: number | string, to: number | string): string {
  return `${from}>${to}`;
}
