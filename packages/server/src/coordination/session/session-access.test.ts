import { expect, it, vi } from 'vitest';
import { rejected } from '../../base/errors/request-failure.ts';
import {
  awaitedBy,
  secretHashOf,
  SessionAccess,
  type SessionAccessDependencies,
  type SessionCredentials,
} from './session-access.ts';

const OWN: SessionCredentials = {
  session: { epoch: 1, counter: 7 },
  lastSeen: { epoch: 1, counter: 2 },
  history: undefined,
  secret: Uint8Array.of(1, 2, 3),
};

/** Starts a check on a server that has not applied the write that opened the session yet. */
function startCheck(credentials: Partial<SessionCredentials> = {}) {
  const sessions = new Map([[OWN.session, { secretHash: secretHashOf(OWN.secret), timeoutMs: 500 }]]);
  let catchUp!: (isLost: boolean) => void;
  const access = new SessionAccess({
    table: { session: (id) => sessions.get(id) } as SessionAccessDependencies['table'],
    rollbacks: {
      whenChecked: (_, done) => {
        catchUp = done;
        return () => undefined;
      },
      sessionFailure: () => rejected('SESSION_EXPIRED'),
    },
  });
  const done = vi.fn();
  const call = { method: 'KeepAlive', permit: undefined };
  const giveUp = access.check({ ...OWN, ...credentials }, performance.now() + 60_000, done, call);
  return { verdicts: done.mock.calls, catchUp, giveUp };
}

const refusal = (code: string) => ({ kind: 'refused', failure: { code } });

it.each([
  ['its own secret', {}, { kind: 'granted', timeoutMs: 500 }],
  ['another secret', { secret: Uint8Array.of(1, 2, 4) }, refusal('AUTH_FAILED')],
  ['its own secret on another protocol', { isZooKeeper: true }, refusal('AUTH_FAILED')],
  ['an unknown id', { session: { epoch: 1, counter: 8 } }, { kind: 'gone' }],
])('checks a session with %s once the server has caught up', (_, credentials, verdict) => {
  const { verdicts, catchUp } = startCheck(credentials);
  expect(verdicts).toEqual([]);
  catchUp(false);
  expect(verdicts).toMatchObject([[verdict]]);
});

it('refuses a session whose client has seen a lost write', () => {
  const { verdicts, catchUp } = startCheck();
  catchUp(true);
  expect(verdicts).toMatchObject([[refusal('SESSION_EXPIRED')]]);
});

it('does not grant a session after it has refused the call at its deadline', () => {
  const { verdicts, catchUp, giveUp } = startCheck();
  giveUp('deadline');
  catchUp(false);
  expect(verdicts).toMatchObject([[refusal('NOT_SYNCED')]]);
});

it('gives a cancelled call no verdict', () => {
  const { verdicts, catchUp, giveUp } = startCheck();
  giveUp('cancelled');
  catchUp(false);
  expect(verdicts).toEqual([]);
});

it("waits for the write that opened the session, unless its id may be ZooKeeper's", () => {
  expect(awaitedBy(OWN)).toEqual(OWN.session);
  expect(awaitedBy({ ...OWN, isZooKeeper: true })).toEqual(OWN.lastSeen);
});
