import type { SessionId } from '@zkl/wire';
import { makeRandom } from '../../../packages/state-machine/src/testing/random.ts';
import { make, set, text, type Story, type Write } from './story.ts';

/** Adds three epochs at feature level 0, with every kind of command, mode and error that it has. */
export function writeAtLevel0(story: Story): void {
  story.lead(1, 1);
  story.write(make('/app', 'top'), make('/app/empty', ''), make('/app/null', null), make('/app/Grüße', '設定'));
  story.write(make('/queue/', 'x', { mode: 'persistentSequential' }), make('/queue'));
  story.write(...[1, 2, 3].map((n) => make('/queue/n-', `${n}`, { mode: 'persistentSequential' })));
  const lasting = story.open(30_000);
  const short = story.open(4_000);
  const closed = story.open(1_000);
  const third = story.open(2_000);
  for (const [session, path] of [
    [lasting, '/app/lasting'],
    [short, '/app/short'],
    [closed, '/app/closed'],
    [third, '/app/third'],
  ] as const) {
    story.write([make(path, 'mine', { mode: 'ephemeral' }), { session }]);
    story.write([make(`${path}-`, 'mine', { mode: 'ephemeralSequential' }), { session }]);
  }
  writeByName(story, lasting);
  makeWhatEnds(story);
  story.write([{ kind: 'sessionClose' }, { session: closed }], [set('/app', 'late'), { session: closed }]);
  story.write({ kind: 'sessionsExpire', sessions: [short, closed] });
  story.saveSnapshot();

  story.lead(2, 3);
  story.pass(-60_000);
  transact(story);
  story.write({ kind: 'registerWrite', value: text('42') }, { kind: 'registerGuess', value: text('41') });
  story.write({ kind: 'registerGuess', value: text('42') });
  story.write(new Uint8Array([0xff, 1, 2, 3]), new Uint8Array(0), set('/app', 'after what nobody can read'));

  story.lead(5, 2);
  story.pass(3_600_000);
  story.write({ kind: 'deleteRecursive', path: '/queue', expectedVersion: -1 });
  wander(story);
}

/** Adds writes with write ids, including ordered writes and retries. */
function writeByName(story: Story, session: SessionId): void {
  const first = story.named(make('/app/once-', 'once', { mode: 'persistentSequential' }));
  story.write(first, story.named(set('/app', 'by name'), { session }), story.named(set('/app', 'refused', 77)));
  story.write(first, story.named(set('/app', 'in order'), { ordered: true }));
  const late = story.named(set('/app', 'late'));
  story.write(story.named(set('/app', 'too soon'), { ordered: true }), late);
  const [clientId, requestId] = ['klient-ż', 2 ** 40];
  story.write([set('/app', 'forgotten'), { writeId: { clientId, requestId, answeredThrough: 9 } }]);
  story.write([set('/app', 'other'), { writeId: { clientId, requestId, answeredThrough: 0 } }]);
}

/** Adds containers and TTL znodes: for each kind, one that is reaped and one that stays. */
function makeWhatEnds(story: Story): void {
  story.write(
    make('/container', 'c', { mode: 'container' }),
    make('/container/child'),
    make('/kept', 'c', { mode: 'container' }),
  );
  story.write({ kind: 'delete', path: '/container/child', expectedVersion: 0 });
  story.write(
    make('/ttl', 't', { mode: 'ttl', ttlMs: 5 }),
    make('/ttl-', 't', { mode: 'ttlSequential', ttlMs: 2 ** 40 - 1 }),
  );
  story.pass(1_000);
  story.reap('/container', '/kept', '/ttl', '/app');
}

function transact(story: Story): void {
  story.write(make('/quota'), {
    kind: 'setQuota',
    path: '/quota',
    quota: { countSoft: 2, countHard: 3, bytesHard: 20 },
  });
  story.write(make('/quota/a', '12345'), make('/quota/b', 'more than there is room for'), set('/quota', '123'));
  story.write(
    { kind: 'setQuota', path: '/app', quota: { bytesSoft: 1 } },
    { kind: 'setQuota', path: '/app', quota: null },
  );
  const compares = [
    { path: '/quota/a', operator: '=', target: 'exists', operand: true },
    { path: '/quota/a', operator: '<', target: 'version', operand: 1 },
    { path: '/quota/a', operator: '>', target: 'czxid', operand: { epoch: 1, counter: 1 } },
    { path: '/quota/a', operator: '!=', target: 'value', operand: null },
  ] as const;
  const branch = [
    { kind: 'check', path: '/quota/a', expectedVersion: 0 },
    { kind: 'checkAbsent', path: '/quota/c' },
    make('/app/transaction', 'all'),
    set('/quota/a', 'none'),
    { kind: 'delete', path: '/app/null', expectedVersion: -1 },
    { kind: 'get', path: '/quota/a' },
    { kind: 'exists', path: '/app/null' },
  ] as const;
  story.write(story.named({ kind: 'transaction', compares, then: branch, else: [] }));
  story.write({ kind: 'transaction', compares, then: branch, else: [{ kind: 'get', path: '/quota/a' }] });
  story.write({ kind: 'transaction', compares: [], then: [make('/app/undone'), set('/nowhere', '')], else: [] });
}

/** Adds random writes on a few paths, to cover combinations that the script misses. */
function wander(story: Story): void {
  const random = makeRandom(14);
  const path = (): string => `/w/${'abc'[random(3)]}${random(2) === 0 ? '' : `/${'de'[random(2)]}`}`;
  story.write(make('/w'));
  for (let block = 0; block < 40; block++) {
    const writes = Array.from({ length: 1 + random(4) }, (): Write => {
      const [where, version] = [path(), random(4) === 0 ? random(3) : -1];
      const chosen = random(9);
      if (chosen < 3) return make(where, 'x'.repeat(random(30)), { ifAbsent: chosen === 0 });
      if (chosen < 6) return story.named(set(where, `${block}`.repeat(random(12)), version));
      if (chosen === 6) return make(`${where}-`, null, { mode: 'persistentSequential' });
      return { kind: chosen === 7 ? 'delete' : 'deleteRecursive', path: where, expectedVersion: version };
    });
    story.write(...writes);
  }
}
