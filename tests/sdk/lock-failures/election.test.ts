import { LeaderElection, leaderTerms, runOnce, type Client, type Session, type Watch } from '@zkl/client-sdk';
import { describe, expect, vi } from 'vitest';
import { sleep } from '../races/stopped-clock.ts';
import { DENIED, entriesBelow, expire, failTransactions, RETRY_MS, settle, stateOf, useScenes } from './scene.ts';

const test = useScenes();
const lead = (session: Session, path: string, data: string) => new LeaderElection(session, path, { data }).lead();

describe('leaders()', () => {
  test('yields each leader once, and undefined while there is none', async ({ other, otherSession, path }) => {
    const [abort, seen] = [new AbortController(), [] as unknown[]];
    const following = (async () => {
      for await (const leader of new LeaderElection(otherSession, path).leaders(abort)) seen.push(leader?.data);
    })();
    await settle();
    await other.put(`${path}/note`, '').then(settle);
    const terms = [lead(otherSession, path, 'first'), lead(otherSession, path, 'second')];
    for (const term of terms) await (await term.finally(settle)).release();
    await settle();
    abort.abort();
    await following;
    expect(seen).toEqual([undefined, 'first', 'second', undefined]);
  });

  test('finds a new leader after its watch has missed the change', async ({ otherSession, path }) => {
    const missing = {
      ready: vi.fn(),
      close: vi.fn(),
      async *[Symbol.asyncIterator]() {
        yield { type: 'reset' };
      },
    };
    const first = await lead(otherSession, path, 'first').finally(settle);
    vi.spyOn(otherSession, 'watch').mockReturnValueOnce(missing as unknown as Watch);
    const leaders = new LeaderElection(otherSession, path).leaders();
    await leaders.next();
    await Promise.all([first.release(), lead(otherSession, path, 'second')]);
    expect((await leaders.next()).value?.data).toBe('second');
  });

  test('notices a change between two steps of its consumer', async ({ otherSession, path }) => {
    const leaders = new LeaderElection(otherSession, path).leaders();
    await leaders.next();
    await lead(otherSession, path, 'first');
    expect((await leaders.next()).value?.data).toBe('first');
    await leaders.return();
  });

  test('throws the error of a read, and stops its watch', async ({ other, path }) => {
    await using session = await other.session();
    const watch = vi.spyOn(session, 'watch');
    vi.spyOn(session, 'listChildren').mockRejectedValue(DENIED);
    await expect(new LeaderElection(session, path).leaders(new AbortController()).next()).rejects.toBe(DENIED);
    expect(watch.mock.results).toMatchObject([{ value: { isCurrent: false } }]);
  });

  for (const end of ['an abort', 'the close of its session']) {
    test(`finishes without an error after ${end} during its start`, async ({ other, path }) => {
      const [session, abort] = [await other.session(), new AbortController()];
      const step = new LeaderElection(session, path).leaders(abort).next();
      if (end === 'an abort') abort.abort();
      else await session.close();
      expect((await step).done).toBe(true);
    });
  }
});

describe('leaderTerms', () => {
  test('resigns after each term, and closes its session at the end', async ({ join, other, path }) => {
    const { client, sessions } = join();
    const terms = leaderTerms(client, path);
    const [first, second] = [(await terms.next()).value!, (await terms.next()).value!];
    expect([first.signal.aborted, second.signal.aborted]).toEqual([true, false]);
    expect((await other.get(path)).text()).toBe('election');
    await terms.return();
    expect([sessions.map(({ state }) => state), await entriesBelow(other, path)]).toEqual([['closed'], []]);
  });

  test('throws if it may not resign', async ({ join, path }) => {
    const { client, sessions } = join();
    const terms = leaderTerms(client, path);
    await terms.next();
    failTransactions(sessions[0]!, [DENIED]);
    await expect(terms.next()).rejects.toBe(DENIED);
  });

  test('does not fail the job around it when its own signal stops it', async ({ other, path }) => {
    const job = () => leaderTerms(other, path, { signal: AbortSignal.abort() }).next();
    expect(await runOnce(other, 'job', 1, job, { keepMs: 86_400_000, path })).toMatchObject({
      ran: true,
      value: { done: true },
    });
  });

  for (const passesOptions of [true, false]) {
    test(`follows the shutdown behind a wrapper (options passed on: ${passesOptions})`, async (scene) => {
      const { join, otherSession, path } = scene;
      const { client } = join({ drainTimeoutMs: 10 });
      await lead(otherSession, path, 'first');
      const session = vi.fn<Client['session']>((options) => client.session(passesOptions ? options : {}));
      const job = runOnce(client, 'job', 1, () => leaderTerms({ session }, path).next(), { keepMs: 86_400_000, path });
      expect(await stateOf(job)).toBe('blocked');
      await client.close();
      expect(await stateOf(job)).toBe('CLIENT_CLOSED');
      expect(session).toHaveBeenCalledOnce();
    });
  }

  test('finishes without an error when it is aborted while its session opens', async ({ join, path }) => {
    const [own, abort] = [join(), new AbortController()];
    own.hold();
    const step = leaderTerms(own.client, path, abort).next();
    await settle();
    abort.abort();
    expect((await step).done).toBe(true);
  });

  test('tells onLeader who leads, and reports once for each time that it cannot', async (scene) => {
    const { join, otherSession, path } = scene;
    const [{ client, sessions, warnings }, seen] = [join(), [] as unknown[]];
    const ahead = ['first', 'second'].map((data) => lead(otherSession, path, data));
    await settle();
    const terms = leaderTerms(client, path, {
      data: 'own',
      onLeader: (leader) => seen.push(leader && `${leader.data} ${leader.isSelf}`),
    });
    const term = terms.next();
    await settle();
    for (const earlier of ahead) {
      vi.spyOn(sessions[0]!, 'listChildren').mockRejectedValueOnce(DENIED).mockRejectedValueOnce(DENIED);
      await (await earlier).release();
      await sleep(2_000 + RETRY_MS);
    }
    expect((await term).value?.signal.aborted).toBe(false);
    await terms.return().then(settle);
    expect(seen).toEqual(['first false', undefined, 'second false', undefined, 'own true', undefined]);
    expect(warnings).toEqual(['recipe_failed', 'recipe_failed']);
  });

  test('reports only the expiry when a candidate with onLeader loses its session', async (scene) => {
    const { cluster, join, otherSession, path } = scene;
    const [{ client, sessions, warnings }, onLeader] = [join(), vi.fn()];
    const { token } = await lead(otherSession, path, 'first');
    await stateOf(leaderTerms(client, path, { onLeader }).next());
    await expire(cluster, sessions[0]!);
    expect(onLeader.mock.calls).toMatchObject([[{ token }], [undefined], [{ token }]]);
    expect(warnings).not.toContain('recipe_failed');
  });
});
