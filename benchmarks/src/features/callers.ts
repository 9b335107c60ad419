import type { Client as RpcClient } from '@connectrpc/connect';
import type { Client, Session } from '@zkl/client-sdk';
import * as protocol from '@zkl/protocol';
import type { RawRequest } from '@zkl/zookeeper/testing';
import type * as SdkModule from './sdk.ts';

export type Sdk = typeof SdkModule;

export const SERVICES = {
  auth: protocol.AuthService,
  backup: protocol.BackupService,
  cluster: protocol.ClusterService,
  history: protocol.HistoryService,
  inspect: protocol.InspectService,
  lock: protocol.LockService,
  register: protocol.RegisterService,
  session: protocol.SessionService,
  watch: protocol.WatchService,
  znode: protocol.ZnodeService,
};

interface ZooKeeperCaller {
  readonly call: <T>(request: RawRequest<T>) => Promise<T>;
  /** Resolves when this many further watch events have arrived. */
  readonly events: (count: number) => Promise<true>;
  /** Opens another session. */
  readonly connect: () => Promise<ZooKeeperCaller>;
}

/** What a feature gets for each kind of interface. */
export interface Callers {
  readonly sdk: { readonly client: Client; readonly session: Session };
  readonly rpc: { readonly [K in keyof typeof SERVICES]: RpcClient<(typeof SERVICES)[K]> };
  readonly zookeeper: ZooKeeperCaller;
  /** Runs a command, and resolves to its output. */
  readonly zkl: (...words: string[]) => Promise<string>;
}
