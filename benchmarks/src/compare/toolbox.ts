import { Cleanup } from '../cleanup.ts';
import type { Peers } from './peers/find-peers.ts';
import { etcdServers } from './systems/etcd.ts';
import { PEERS, type Launch, type ServerKind, type SystemName } from './systems/system.ts';
import { buildZklPrograms, type ZklPrograms } from './systems/zkl-programs.ts';
import { zklServers } from './systems/zkl.ts';
import { zookeeperServers } from './systems/zookeeper.ts';

/** The servers and load generators of a run. zkl's are bundled once, and removed at the end. */
export class Toolbox implements AsyncDisposable {
  readonly #peers: Peers;
  readonly #cleanup = new Cleanup();
  readonly #programs = new Map<SystemName, ZklPrograms>();

  private constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** @param beside - The commit of the system `earlier`, if there is one. */
  static async build(peers: Peers, beside?: string): Promise<Toolbox> {
    const toolbox = new Toolbox(peers);
    toolbox.#programs.set('zkl', await buildZklPrograms(toolbox.#cleanup));
    if (beside !== undefined) toolbox.#programs.set('earlier', await buildZklPrograms(toolbox.#cleanup, beside));
    return toolbox;
  }

  /** The systems that are available. */
  get systems(): readonly SystemName[] {
    return [...this.#programs.keys(), ...PEERS.filter((peer) => this.#peers[peer] !== undefined)];
  }

  /** Whether the grpc-go generator is available. */
  get hasForeignClient(): boolean {
    return this.#peers.grpcLoad !== undefined;
  }

  programs(system: SystemName): ZklPrograms {
    const programs = this.#programs.get(system);
    if (programs === undefined) throw new Error(`${system} is not available`);
    return programs;
  }

  servers(system: SystemName): ServerKind {
    const { etcd, zookeeper } = this.#peers;
    if (system === 'etcd' && etcd) return etcdServers(etcd.server);
    if (system === 'zookeeper' && zookeeper) return zookeeperServers(zookeeper);
    return { ...zklServers(this.programs(system).server), system };
  }

  /** The system's own load generator. */
  load(system: SystemName): Launch {
    const { grpcLoad, zookeeper } = this.#peers;
    if (system === 'etcd' && grpcLoad) return grpcLoad;
    if (system === 'zookeeper' && zookeeper) return zookeeper.load;
    return { command: process.execPath, args: [this.programs(system).load] };
  }

  /** The grpc-go generator. @throws Error if it could not be built. */
  get foreignLoad(): Launch {
    if (!this.#peers.grpcLoad) throw new Error('the grpc-go generator is not available');
    return this.#peers.grpcLoad;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cleanup[Symbol.asyncDispose]();
  }
}
