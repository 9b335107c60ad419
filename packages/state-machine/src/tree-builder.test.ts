import { LEVEL_OF_ZOOKEEPER, type Acl } from '@zkl/wire';
import { expect, it } from 'vitest';
import { bytesOf, Feeder } from './testing/block-feeder.ts';
import { dump, stream } from './testing/dump.ts';
import { statOf } from './testing/shorthands.ts';
import { ZnodeStateMachine } from './znode-state-machine.ts';

const ACL: Acl = [{ permissions: 1, scheme: 'digest', id: 'reader:hash' }];

it('an imported tree has the data, stats, ACLs and lifetimes of its source, also after a snapshot', async () => {
  const source = new Feeder();
  source.raiseLevel(LEVEL_OF_ZOOKEEPER);
  const owner = source.open();
  for (const path of ['/a', '/b', '/a/gone']) source.create(path, path);
  source.delete('/a/gone');
  source.set('/b', 'changed');
  source.make('/a/container', 'container');
  source.make('/a/ttl', 'ttl');
  source.make('/b/ephemeral', 'ephemeral', owner);

  const imported = new ZnodeStateMachine();
  const builder = imported.treeBuilder();
  // The path does not start at offset 0, as in a file.
  const find = (path: string): number => builder.find(bytesOf(`..${path}`), 2, 2 + path.length)!;
  for (const path of ['/a', '/b', '/a/gone', '/a/container', '/a/ttl', '/b/ephemeral']) {
    const slash = path.lastIndexOf('/');
    builder.insert(find(path.slice(0, slash)), bytesOf(path), slash + 1, path.length, null);
  }
  builder.remove(find('/a/gone'));
  for (const [path, { data }] of dump(source.machine)) {
    const stat = statOf(source, path);
    builder.setData(find(path), data && Uint8Array.from(data));
    builder.setStat(find(path), { ...stat, creates: (stat.cversion + stat.numChildren) / 2 });
  }
  const lifetimes = {
    [find('/a/container')]: { kind: 'container' },
    [find('/a/ttl')]: { kind: 'ttl', ttlMs: 1000 },
    [find('/b/ephemeral')]: { kind: 'ephemeral', owner },
  } as const;
  builder.finish({
    zxid: source.machine.appliedZxid,
    timeMs: source.timeMs,
    sessions: [{ id: owner, timeoutMs: 1000, secretHash: new Uint8Array(32).fill(1) }],
    aclOf: (node) => (node === find('/a') || node === find('/b') ? ACL : undefined),
    lifetimeOf: (node) => lifetimes[node],
  });

  const restored = new ZnodeStateMachine();
  await restored.restore(stream(imported.snapshot()));
  for (const machine of [imported, restored]) {
    expect(dump(machine)).toEqual(dump(source.machine));
    for (const path of dump(machine).keys()) expect(machine.expiryOf(path)).toEqual(source.machine.expiryOf(path));
    expect(machine.session(owner)).toEqual(source.machine.session(owner));
    expect([machine.aclOf('/a'), machine.aclOf('/b')]).toEqual([ACL, ACL]);
  }
});
