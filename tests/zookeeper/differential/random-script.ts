// Random requests of three clients on a small tree, so that most of them interact.
import { OPEN_ACL, type Acl } from '@zkl/wire';
import { requests as r, type RawRequest } from '@zkl/zookeeper/testing';
import { digestEntry } from '../guarded.ts';
import { world } from './scripts.ts';
import { by, type Script, type Step } from './transcript.ts';

/**
 * The scripts avoid the known differences. With an even seed there are watches, and all znodes are
 * readable. With an odd seed, ACLs also deny reads. Persistent watches have a client of their own.
 */
export function randomScript(seed: number, length: number): Script {
  return ({ top, a, b, c, ab, abc }) => {
    let state = Math.imul(seed, 0x9e37_79b9) | 1;
    const below = (count: number): number => {
      state ^= state << 13;
      state ^= state >>> 17;
      state ^= state << 5;
      return (state >>> 0) % count;
    };
    const pick = <T>(...choices: T[]): T => choices[below(choices.length)]!;
    const hasWatches = seed % 2 === 0;
    const path = (): string => pick(a, a, b, c, ab, ab, abc, `${b}/a`, `${a}000000000${below(10)}`);
    const readPath = (): string => pick(top, path(), path(), path());
    const data = () => pick(null, '', 'x', 'longer');
    const version = (): number => pick(-1, -1, -1, 0, 1, 2);
    const watch = (): boolean => hasWatches && below(2) === 0;
    const restricted = (): Acl => [...world(below(32) | Number(hasWatches)), digestEntry('owner:secret')];
    const acl = (): Acl => (below(20) === 0 ? [] : pick(OPEN_ACL, OPEN_ACL, restricted()));
    const options = () => ({ flags: pick(0, 0, 0, 0, 0, 1, 2, 3), acl: acl() });
    const write = (): RawRequest =>
      pick<RawRequest>(
        r.create(path(), data(), options()),
        r.create(path(), data(), options()),
        r.setData(path(), data(), version()),
        r.delete(path(), version()),
      );
    const request = (): RawRequest =>
      pick<RawRequest>(
        write(),
        write(),
        write(),
        pick(r.create2(path(), data(), options()), r.createContainer(path()), r.createTtl(path(), data(), 600_000)),
        r.setAcl(path(), acl(), version()),
        r.multi(...Array.from({ length: 1 + below(3) }, () => pick(write(), write(), r.check(path(), version())))),
        hasWatches ? r.exists(readPath(), watch()) : r.getAcl(readPath()),
        r.getData(readPath(), watch()),
        pick<RawRequest>(r.getChildren(readPath(), watch()), r.getChildren2(readPath(), watch())),
        pick<RawRequest>(
          r.getAcl(readPath()),
          r.getAllChildrenNumber(readPath()),
          r.getEphemerals(readPath()),
          r.multiRead(r.getData(readPath()), r.getChildren(readPath())),
          r.removeWatches(readPath(), 1 + below(3)),
        ),
      );
    const step = (): Step => (below(60) === 0 ? by(1, r.closeSession()) : by(below(2), request()));
    const persistent = hasWatches ? [by(2, r.addWatch(b, true)), by(2, r.addWatch(a))] : [];
    return [r.auth('digest', 'owner:secret'), ...persistent, ...Array.from({ length }, step)];
  };
}
