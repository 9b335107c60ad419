import { setTimeout as pause } from 'node:timers/promises';
import { Counter } from '@zkl/client-sdk/recipes/counter';
import { leaderTerms } from '@zkl/client-sdk/recipes/leader-election';
import { createServer } from '@zkl/server';

/** The identity of one replica, and the addresses of all replicas. */
export interface ReplicaOptions {
  readonly id: number;
  /** The address of each replica, by id. Must be the same on every replica. */
  readonly members: Readonly<Record<number, string>>;
  /** Must be on a disk that survives a restart of the replica. */
  readonly dataDir: string;
}

/** A running replica. */
export interface Replica {
  /**
   * Whether its server counts toward the quorum, so that the next replica can safely be restarted.
   */
  isReady(): boolean;
  stop(): Promise<void>;
}

/**
 * Starts one replica of an application that issues numbered invoices. Every replica runs a server
 * of the cluster, and only the elected replica issues invoices.
 */
export async function startReplica(
  { id, members, dataDir }: ReplicaOptions,
  onInvoice: (number: bigint) => void,
): Promise<Replica> {
  const server = await createServer({
    serverId: id,
    members,
    dataDir,
    childProcess: true,
    logger: false,
  });
  const client = await server.client();
  const stopping = new AbortController();

  const lead = async (): Promise<void> => {
    const terms = leaderTerms(client, '/invoices-leader', { sessionTimeoutMs: 2_000, signal: stopping.signal });
    for await (const term of terms) {
      while (!term.signal.aborted && !stopping.signal.aborted) {
        onInvoice(await new Counter(client, '/invoices').add(1));
        await pause(20);
      }
    }
  };
  const leading = lead();

  return {
    isReady: () => server.status().ready,
    stop: async () => {
      stopping.abort();
      await leading;
      await server.stop();
    },
  };
}
