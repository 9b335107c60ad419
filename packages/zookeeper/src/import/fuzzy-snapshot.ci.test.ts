// A model of ZooKeeper writes a snapshot while it applies random transactions, in any interleaving.
// The snapshot and the log must give the same state as the model's final tree does.
import type { ImportedStat } from '@zkl/state-machine';
import { OPEN_ACL, ZXID_ZERO, type Acl, type Zxid } from '@zkl/wire';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { newStat } from './data-tree.ts';
import { encodeLog, encodeSnapshot, memoryFile, TIME_MS, txn, zxid } from '../testing/test-snapshots-and-logs.ts';
import type { Operation, TestTransaction, TestZnode } from '../testing/test-snapshots-and-logs.ts';
import { dump, replay } from '../testing/test-replay.ts';

type Znode = ImportedStat & { data: Uint8Array | null; aclKey: number; owner: Zxid };

const PATHS = ['/a', '/b', '/a/a', '/a/b', '/b/a', '/a/a/a'];

const step = fc.record({
  kind: fc.constantFrom('toggle', 'toggle', 'toggle', 'ephemeral', 'setData', 'setAcl'),
  path: fc.constantFrom(...PATHS),
});
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}

class Model {
  readonly znodes = new Map<string, Znode>([
    ['', { ...newStat(ZXID_ZERO, 0), data: null, aclKey: -1, owner: ZXID_ZERO }],
  ]);
  readonly acls = new Map<number, Acl>();
  readonly log: TestTransaction[] = [];
  session: Zxid | undefined;
  #zxid = ZXID_ZERO;

  /** Logs one transaction. No steps mean that the session is closed, or a new one opened. */
  apply(steps: readonly Step[]): void {
    this.#zxid = zxid(1, this.log.length + 1);
    const session = this.session ?? zxid(9, this.#zxid.counter);
    const operations = steps.flatMap((one) => this.#change(one, steps.length > 1) ?? []);
    if (steps.length === 0) operations.push(this.#toggleSession(session));
    const operation = steps.length > 1 ? txn.multi(...operations) : (operations[0] ?? txn.error());
    this.log.push({ ...operation, zxid: this.#zxid, session });
  }

  /** Yields the znodes as ZooKeeper visits them: each with the children that it has then. */
  *visit(path = ''): Generator<TestZnode> {
    const znode = this.znodes.get(path);
    if (znode === undefined) return;
    const children = this.#children(path);
    yield { ...znode, path };
    for (const child of children) yield* this.visit(child);
  }

  #toggleSession(session: Zxid): Operation {
    this.session = this.session === undefined ? session : undefined;
    if (this.session !== undefined) return txn.createSession(4_000);
    const paths = PATHS.filter((path) => this.znodes.get(path)?.owner === session);
    for (const path of paths) this.#delete(path);
    return txn.closeSession(paths);
  }

  #change({ kind, path }: Step, isInMulti: boolean): Operation | undefined {
    const { counter } = this.#zxid;
    const [znode, parent] = [this.znodes.get(path), this.znodes.get(parentOf(path))];
    const data = Buffer.of(counter);
    if (znode === undefined) {
      if (parent?.owner !== ZXID_ZERO) return undefined;
      const owner = (kind === 'ephemeral' ? this.session : undefined) ?? ZXID_ZERO;
      const aclKey = kind === 'setAcl' ? this.#newAcl() : -1;
      this.znodes.set(path, { ...newStat(this.#zxid, TIME_MS + counter), data, aclKey, owner });
      parent.pzxid = this.#zxid;
      return txn.create(path, ++parent.creates, {
        data,
        acl: this.acls.get(aclKey) ?? OPEN_ACL,
        isEphemeral: owner !== ZXID_ZERO,
      });
    }
    if (kind === 'setAcl' && !isInMulti) {
      znode.aclKey = this.#newAcl();
      return txn.setAcl(path, this.acls.get(znode.aclKey)!, ++znode.aversion);
    }
    if (kind === 'toggle' && this.#children(path).length === 0) {
      this.#delete(path);
      return txn.delete(path);
    }
    Object.assign(znode, { data, mzxid: this.#zxid, mtimeMs: TIME_MS + counter });
    return txn.setData(path, data, ++znode.version);
  }

  #newAcl(): number {
    const key = this.acls.size + 1;
    this.acls.set(key, [{ permissions: 31, scheme: 'digest', id: `user:${key}` }]);
    return key;
  }

  #delete(path: string): void {
    this.znodes.delete(path);
    this.znodes.get(parentOf(path))!.pzxid = this.#zxid;
  }

  #children(parent: string): string[] {
    return PATHS.filter((path) => parentOf(path) === parent && this.znodes.has(path));
  }
}

it('a fuzzy snapshot and the log give the final tree', async () => {
  const transactions = (maxLength: number) => fc.array(fc.array(step, { maxLength: 3 }), { maxLength, size: 'max' });
  const gaps = fc.array(transactions(10), { minLength: PATHS.length + 3, maxLength: PATHS.length + 3 });
  let fuzzyRuns = 0;
  const property = fc.property(transactions(30), gaps, async (before, during) => {
    const model = new Model();
    const pending = [...during];
    const advance = (): void => pending.pop()?.forEach((steps) => model.apply(steps));
    for (const steps of [[], ...before]) model.apply(steps);
    const start = zxid(1, model.log.length);
    const sessions = (): [Zxid, number][] => (model.session === undefined ? [] : [[model.session, 4_000]]);
    advance();
    const head = { sessions: sessions(), acls: new Map(model.acls) };
    advance();
    const znodes: TestZnode[] = [];
    for (const znode of model.visit()) {
      znodes.push(znode);
      advance();
    }
    if (znodes.some(({ aclKey = -1 }) => aclKey > head.acls.size)) fuzzyRuns++;
    const fuzzy = memoryFile('snapshot', start, encodeSnapshot({ ...head, znodes }));
    const replayed = await replay([fuzzy, memoryFile('log', zxid(1, 1), encodeLog(model.log))]);

    const exact = encodeSnapshot({ sessions: sessions(), acls: model.acls, znodes: model.visit() });
    const nothing = encodeLog([{ ...txn.error(), zxid: model.log.at(-1)!.zxid }]);
    const expected = await replay([
      memoryFile('snapshot', model.log.at(-1)!.zxid, exact),
      memoryFile('log', start, nothing),
    ]);
    expect(replayed.warnings).toEqual([]);
    expect(dump(replayed.state)).toEqual(dump(expected.state));
    expect(replayed.state.digest).toBe(expected.state.digest);
  });
  await fc.assert(property, { numRuns: 200 });
  expect(fuzzyRuns).toBeGreaterThan(20);
});
