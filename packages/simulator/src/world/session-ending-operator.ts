import { isZklError } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { Random } from '@zkl/testing/virtual-time';
import { showZxid } from './checker.ts';
import type { WorldClient } from './client.ts';
import type { WorldServer } from './server.ts';

/**
 * An operator who ends random sessions with `Inspector.endSession`, until the client is killed. The
 * checkers make no exception for these sessions: their locks must never have two holders.
 * A session that is reported as gone must have been removed by a committed write.
 *
 * @param ending - Receives the id of each such session.
 */
export function endSessions(client: WorldClient, servers: readonly WorldServer[], ending: Set<number>): void {
  const { context } = client;
  const { settings, committed } = context;
  const random = new Random(settings.seed, 3_102);
  const inspector = new Inspector(client.client);

  const end = async (id: number): Promise<void> => {
    ending.add(id);
    client.log(`ends session ${showZxid(id)}`);
    if (settings.plantedBugs.has('end-session-expires-at-once'))
      servers.find(({ isLeading }) => isLeading)?.expireSession(BigInt(id));
    try {
      if (await inspector.endSession(BigInt(id))) context.count('session ended by the operator');
    } catch (error) {
      if (!isZklError(error)) throw error;
      return;
    }
    // After an operator's mistake, a server of another cluster may have responded.
    if (committed.sessions.get(id)?.endedAt === undefined && settings.operatorErrors.length === 0)
      context.violate('ended-session-is-gone', `session ${showZxid(id)} is open, but was reported as gone`);
  };

  const run = async (): Promise<void> => {
    for (;;) {
      await client.sleep(1 + random.below(2 * settings.sessionEndEveryMs));
      const open = [...committed.sessions.values()].filter(({ endedAt }) => endedAt === undefined);
      if (open.length > 0) client.background('end of a session', () => end(random.pick(open).id));
    }
  };
  client.process.soon(() => client.background('session operator', run));
}
