import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { Feeder } from '../testing/block-feeder.ts';
import { removeAll, statOf } from '../testing/shorthands.ts';
import { ZnodeStateMachine } from '../znode-state-machine.ts';
import { ChangeHistory } from './change-history.ts';
import { ChangeView } from './change-view.ts';

it('a change has the stat that a read returns after it', () => {
  const history = new ChangeHistory();
  const feeder = new Feeder({ history });
  const session = feeder.open();
  const view = new ChangeView();
  for (const write of [
    () => feeder.create('/parent'),
    () => feeder.make('/parent/ephemeral', 'ephemeral', session),
    () => feeder.set('/parent/ephemeral', 'a'),
    () => feeder.set('/parent', 'bc'),
    () => feeder.set('/', 'def'),
  ]) {
    write();
    history.read(history.end - 1, view);
    expect(view.stat).toEqual(statOf(feeder, view.path));
    expect(view.isEphemeral).toBe(view.path === '/parent/ephemeral');
  }
});

it("a deletion has what the znode's stat does not show", () => {
  const history = new ChangeHistory();
  const feeder = new Feeder({ history });
  const view = new ChangeView();
  feeder.make('/container', 'container');
  feeder.make('/container/ttl', 'ttl');
  history.read(history.end - 1, view);
  expect(view.deletedAttributes).toBeUndefined();
  feeder.apply(removeAll('/container'));
  const attributesAt = (position: number): unknown => history.read(position, view) && view.deletedAttributes;
  const plain = { hasQuota: false, hasAcl: false };
  expect(attributesAt(history.end - 2)).toEqual({ ...plain, sequence: 0, container: false, ttlMs: 1_000 });
  expect(attributesAt(history.end - 1)).toEqual({ ...plain, sequence: 1, container: true, ttlMs: 0 });
  expect(view.timeMs).toBe(feeder.machine.lastWriteMs);
});

const SET = { kind: 'set', path: '/', data: null, expectedVersion: -1 } as const;
const idOf = (clientId: string, requestId = 1) => ({ clientId, requestId, answeredThrough: 0 });

function lastAuthor(history: ChangeHistory): bigint {
  const view = new ChangeView();
  expect(history.read(history.end - 1, view)).toBe(true);
  return view.author;
}

it('the author is the session, or else stands for the client id, and is not inherited by the next write', () => {
  const history = new ChangeHistory();
  const feeder = new Feeder({ history });
  const session = feeder.open();
  const authors = [
    { session, writeId: idOf('a') },
    { session },
    { writeId: idOf('a', 2) },
    { writeId: idOf('b') },
    { writeId: idOf('a', 3) },
    {},
  ].map((tags) => (feeder.send(SET, tags), lastAuthor(history)));
  const id = (BigInt(session.epoch) << 32n) | BigInt(session.counter);
  expect(authors).toEqual([id, id, authors[4], authors[3], authors[2], 0n]);
  expect(new Set(authors).size).toBe(4);
});

it('a server with another hash seed reports the same author after it has restored a snapshot', async () => {
  const [history, other] = [new ChangeHistory(), new ChangeHistory()];
  const feeder = new Feeder({ history, hashSeed: 1 });
  feeder.apply(SET, idOf('a'));
  const machine = new ZnodeStateMachine({ history: other, hashSeed: 2 });
  await machine.restore(Readable.from(Array.from(feeder.machine.snapshot(), (chunk) => chunk.slice())));
  Object.assign(new Feeder({}, machine), machine.appliedZxid).apply(SET, idOf('a', 2));
  expect(lastAuthor(other)).toBe(lastAuthor(history));
});
