/** A handover that waits for a recipe's write keeps its place among the other handovers. */
import { Barrier, claim, enqueue, Group, Lock, runOnce, schedule, Schedules } from '@zkl/client-sdk';
import type { Client, Session } from '@zkl/client-sdk';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, type Scene } from './virtual-time.ts';

const withSession = (use: (session: Session, client: Client, scene: Scene) => Promise<void>) => (): Promise<void> =>
  inVirtualTime(async (scene) => {
    const client = await scene.client();
    await use(await client.session(), client, scene);
  });

describe('a handover behind an unawaited enqueue is not overtaken by', () => {
  it(
    'the later calls of its barrier',
    withSession(async (session) => {
      const gate = new Barrier(session, '/gate');
      await gate.raise();
      await Promise.all([enqueue(session, '/out', ''), gate.lift(), gate.raise(), gate.lift(), session.exists('/')]);
      expect(await session.exists('/gate')).toBeUndefined();
    }),
  );

  it(
    "another stream's release, if it lifts a barrier",
    withSession(async (session, client, scene) => {
      await client.put('/gates/a', '');
      const held = await new Lock(session, '/lock').acquire();
      scene.repeat(() => session.exists('/unrelated'));
      await Promise.all([enqueue(client, '/a/b/c', ''), new Barrier(client, '/gates/a').lift(), held.release()]);
      expect((await client.exists('/gates'))!.pzxid).toBeLessThan((await client.exists('/lock'))!.pzxid);
    }),
  );

  it(
    'another handover',
    withSession(async (session) => {
      await session.put('/gate', '');
      const gate = new Barrier(session, '/gate');
      expect(await Promise.all([enqueue(session, '/out', ''), gate.lift(), gate.lift()])).toEqual([
        undefined,
        true,
        false,
      ]);
    }),
  );
});

describe('a handover still waits for', () => {
  // The parents of a shorter path are created by the first step.
  const DEEP = '/a'.repeat(64);
  const WRITES: Readonly<Record<string, (session: Session, client: Client) => Promise<unknown>>> = {
    enqueue: (session) => enqueue(session, DEEP, ''),
    claim: (session) => claim(session, `${DEEP}/c`, { keepMs: 3_600_000 }),
    join: (session, client) => new Group(client, DEEP).join(session, 'c'),
    pause: (session) => new Schedules(session).pause('job'),
    remove: (session) => new Schedules(session).remove('job'),
  };
  for (const [name, write] of Object.entries(WRITES))
    it(
      `all steps of ${name} in its own session`,
      { tags: 'slow' },
      withSession(async (session, client) => {
        {
          await using job = schedule(client, 'job', { cron: '0 0 29 2 *' }, () => undefined);
          await job.ready;
        }
        await client.put('/a'.repeat(62), '');
        const held = await new Lock(session, '/lock').acquire();
        const [lock] = await Promise.all([write(session, client).then(() => client.exists('/lock')), held.release()]);
        expect(lock).toMatchObject({ numChildren: 1 });
      }),
    );

  it(
    'an enqueue, if it closes the session',
    withSession(async (session, client) => {
      await Promise.allSettled([enqueue(session, '/out', ''), session.close(), session.exists('/')]);
      expect(await client.exists('/out/items')).toMatchObject({ numChildren: 1 });
    }),
  );

  it(
    "a function's claim, although the session makes other calls",
    withSession(async (session, _, scene) => {
      scene.repeat(() => session.exists('/unrelated'));
      await runOnce(session, 'job', 1, () => void claim(session, '/a/b/c', { keepMs: 3_600_000 }), {
        keepMs: 86_400_000,
      });
      expect(await session.exists('/a/b/c')).toBeDefined();
    }),
  );
});
