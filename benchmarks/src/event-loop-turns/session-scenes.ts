import { prepareExpiry } from '../fleet/fleet-events.ts';
import { fill, type Scene } from './scene.ts';

/** The longest that a server grants by default. */
const LONG_TIMEOUT_MS = 120_000;

/** The end of sessions, and their move to a new leader. */
export const SESSION_SCENES: Readonly<Record<string, Scene>> = {
  expiry: {
    title: 'ephemeral znodes expire together, 1,000 for each session',
    size: 1_000_000,
    async play({ client, fleet, size, measure }) {
      const expiry = await prepareExpiry(fleet, client, size);
      await measure(async () => ({ lastLockMs: await expiry.run() }));
    },
  },
  close: {
    title: 'ephemeral znodes of one session that is closed',
    size: 1_000_000,
    async play({ client, size, measure }) {
      const session = await client.session({ timeoutMs: LONG_TIMEOUT_MS });
      await fill(session, '/tree', size, { mode: 'ephemeral' });
      await measure(() => session.close({ timeoutMs: LONG_TIMEOUT_MS }));
      // This fails if a znode is left.
      await client.delete('/tree');
    },
  },
  takeover: {
    title: 'sessions get a new leader, so one election is due',
    size: 99_000,
    async play({ cluster, fleet, size, isFirst, measure }) {
      // Each new leader starts their timeouts again.
      if (isFirst) await fleet.openSessions(size, LONG_TIMEOUT_MS);
      const { id } = await cluster.leader();
      await measure(async () => {
        await cluster.kill(id);
        if (cluster.members.length > 1) await cluster.leader();
        await cluster.restart(id);
      });
    },
  },
};
