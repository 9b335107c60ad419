// Tests what the clients of a cluster see when it is restored.
import {
  acquireLease,
  createClient,
  releaseLease,
  renewLease,
  type HeldLease,
  type HistoryChange,
} from '@zkl/client-sdk';
import { TokenGuard } from '@zkl/client-sdk/recipes/fencing';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { describe, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { Site } from './support.ts';

describe.concurrent('clients across a restore', () => {
  it('a restore waits until a cut-off lock holder has given up, and later fencing tokens are higher', async ({
    expect,
  }) => {
    await using cleanup = new Cleanup();
    const timeoutMs = 12_000;
    const site = await Site.of(cleanup, 1, { timing: { maxSessionTimeoutMs: timeoutMs } });
    await site.serve([1]);
    const client = site.client();
    // A session in the backup prolongs the wait too, so this one must be shorter than the limit.
    const yesterday = await new Lock(await client.session({ timeoutMs: timeoutMs / 3 }), '/lock').acquire();
    const file = await site.backup();
    await yesterday.release();
    await site.kill();
    await site.serve([1]);
    // This holder is cut off, so only its own clock can tell it that its session has expired.
    await using proxy = await TcpProxy.start(site.members[1]!);
    const cutOff = site.client({ endpoints: [proxy.address], discover: false });
    const today = await new Lock(await cutOff.session({ timeoutMs }), '/lock').acquire();
    const storage = new TokenGuard(today.token);
    proxy.muted = true;
    await site.wipe([1]);
    expect(today.signal.aborted).toBe(false);

    // The wait uses the session timeout limit in the backup, not the one in the current options.
    const report = await site.restore(1, file, { wait: true, timing: { maxSessionTimeoutMs: 500 } });
    expect(today.signal.aborted).toBe(true);
    expect(report.sessionsEnded).toBe(1);
    await site.serve([1]);
    expect((await client.exists('/lock'))?.numChildren ?? 0).toBe(0);
    const next = await new Lock(await client.session(), '/lock').acquire();
    storage.admit(next.token);
    expect(() => storage.admit(today.token)).toThrow('out of date');
  });

  it('a lease from before or after the backup neither renews nor releases after a restore', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 1);
    await site.serve([1]);
    const client = site.client();
    const acquire = (path: string) => acquireLease(client, path, { ttlMs: PATIENCE_MS }) as Promise<HeldLease>;
    const saved = await acquire('/a');
    const file = await site.backup();
    const unsaved = await acquire('/b');
    await site.kill();
    await site.restore(1, file);
    await site.serve([1]);
    const next = await acquire('/a');
    for (const { lease } of [saved, unsaved]) {
      await expect(renewLease(client, lease)).rejects.toMatchObject({ code: 'LOCK_LOST' });
      await releaseLease(client, lease);
    }
    expect((await renewLease(client, next.lease)).token).toBeGreaterThan(unsaved.token);
  });

  it.for([true, false])(
    'each of two restores ends the sessions and rolls mirrors back (stream: %s)',
    async (stream, { expect }) => {
      await using cleanup = new Cleanup();
      const site = await Site.of(cleanup, 1);
      await site.serve([1]);
      const client = site.client({ stream });
      const changes: HistoryChange['kind'][] = [];
      client.onHistory(({ kind }) => changes.push(kind));
      await client.create('/app', 'saved');
      const mirror = await client.mirror('/app');
      const file = await site.backup();
      for (let round = 1; round <= 2; round++) {
        const session = await client.session({ timeoutMs: PATIENCE_MS });
        await client.set('/app', 'undone');
        const held = await new Lock(session, '/app/lock').acquire();
        await mirror.reached(held.token);
        await site.kill();
        await site.restore(1, file);
        await site.serve([1]);
        await until('the saved state', () => mirror.get('/app')?.text() === 'saved');
        expect([mirror.size, session.state, held.signal.aborted]).toEqual([1, 'expired', true]);
        expect((await client.create('/after')).stat.czxid).toBeGreaterThan(held.token);
      }
      // The second restore comes from the same backup, so it is not a descendant of the first.
      expect(changes).toEqual(['restored', 'replaced']);
    },
  );

  it('a write whose response was lost before a restore is applied once, or fails with an error', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 1);
    await site.serve([1]);
    const reader = site.client();
    const writerOf = async (path: string) => {
      const proxy = await TcpProxy.start(site.members[1]!);
      cleanup.add(() => proxy[Symbol.asyncDispose]());
      const client = site.client({ endpoints: [proxy.address], discover: false });
      await client.set(path, 'answered');
      const writeUnanswered = async () => {
        proxy.muted = true;
        const outcome = client.set(path, 'unanswered').then(
          () => 'applied',
          (error: unknown) => error,
        );
        await until('the write', async () => (await reader.get(path)).text() === 'unanswered');
        return { outcome, proxy };
      };
      return { client, writeUnanswered };
    };
    const paths = ['/saved', '/later', '/stranger'];
    for (const path of paths) await reader.create(path);
    const [saved, later] = [await writerOf('/saved'), await writerOf('/later')];
    const writes = [await saved.writeUnanswered()];
    const file = await site.backup();
    await later.client.set('/later', 'undone');
    const stranger = await writerOf('/stranger');
    writes.push(await later.writeUnanswered(), await stranger.writeUnanswered());
    await site.kill();
    await site.restore(1, file);
    await site.serve([1]);
    for (const { proxy } of writes) proxy.cut();
    const outcomes = await Promise.all(writes.map(({ outcome }) => outcome));
    expect(outcomes).toMatchObject(['applied', 'applied', { code: 'CLIENT_FORGOTTEN', outcome: 'unknown' }]);
    expect(await Promise.all(paths.map(async (path) => (await reader.get(path)).stat.version))).toEqual([2, 2, 0]);
    await stranger.client.set('/stranger', 'goes on', { version: 0 });
  });

  it('an old server that returns alone does not keep clients from the restored cluster', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 2);
    await site.serve([1, 2]);
    const client = site.client();
    await client.create('/kept');
    await site.kill();
    // Server 2 is no longer a member, so the restored cluster does not make it exit.
    const members = { 1: site.members[1]! };
    const { warnings } = await site.restore(1, site.path(1), { members });
    expect(warnings).toContainEqual(expect.stringContaining('former members could not be checked: 2.'));
    const old = await site.start(2);
    await until('its history', () => old.status().history.id !== undefined);
    await site.serve([1], { members });
    expect((await client.create('/new')).stat.czxid).toBeGreaterThan(65_536n << 32n);
  });

  it('a client does not mistake a cluster restored with --copy for its own cluster', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const [site, beside] = [await Site.of(cleanup, 1), await Site.of(cleanup, 1, { clusterId: 'staging' })];
    await site.serve([1]);
    await using client = createClient({ endpoints: [site.members[1]!, beside.members[1]!] });
    await client.create('/kept', null, { timeoutMs: PATIENCE_MS });
    const file = await site.backup();
    await expect(beside.restore(1, file)).rejects.toThrow('belongs to cluster "zkl", but this server to "staging"');
    await expect(beside.restore(1, file, { clusterId: 'zkl' })).rejects.toThrow(`${site.members[1]} is still serving`);
    const report = await beside.restore(1, file, { copy: true, wait: true });
    expect(report).toMatchObject({ parentHistory: undefined, warnings: [] });
    await beside.serve([1]);
    await site.kill();
    await expect(client.create('/astray', null, { timeoutMs: 1_000 })).rejects.toThrow();
    expect(await beside.list()).toEqual(['/kept']);
  });
});
