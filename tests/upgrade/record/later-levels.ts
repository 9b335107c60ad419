import { asCaller, encodeCommand, PERMISSION_READ, TTL_MS_MAX, type Command } from '@zkl/wire';
import { IMPLICIT_MARKER, withQuotaMark } from '@zkl/wire/internal';
import { make, set, text, type Story } from './story.ts';

const history = { id: new Uint8Array(16).fill(14) };
const limits = { valueBytesMax: 1 << 20, sessionsMax: 10_000 };
const quota = { countHard: 5 };

const put = (path: string, data: string, ttlMs?: number) => ({ kind: 'put', path, data: text(data), ttlMs }) as const;
const item = (path: string) =>
  ({ ...make(path, 'item', { mode: 'persistentSequential' }), kind: 'createWithParents', containers: true }) as const;
const remove = (path: string) => ({ kind: 'delete', path, expectedVersion: -1 }) as const;
const ownedWrite = (requestId: number) => ({ clientId: 'owned', requestId, answeredThrough: 0 });
const keepingQuotas = (command: Command): Uint8Array => withQuotaMark(encodeCommand(command));

/**
 * Adds the writes of a cluster that runs at feature level 7, and is then raised to level 8.
 *
 * A server must be able to serve the final state unchanged, so nothing in it is due for cleanup.
 */
export function writeAtLaterLevels(story: Story): void {
  story.lead(6, 1);
  story.write({ kind: 'nameHistory', ...history }, { kind: 'raiseLevel', level: 7, limits, history });
  useLevels1To6(story);
  makeContainers(story, '/level-7');
  story.write(set('/level-7/set-early', 'value'));
  story.write(set('/level-7/workers', '{"assignment":{}}'));
  // Below level 8, the first three are malformed, and a plain put sets any znode.
  story.write(put('/lease', 'early', TTL_MS_MAX), keepingQuotas(set('/app', 'early')), item('/early/'));
  story.write(
    put('/app/lasting', 'accepted'),
    make('/old-lease', '', { mode: 'ttl', ttlMs: TTL_MS_MAX }),
    put('/old-lease', 'accepted'),
  );

  story.write({ kind: 'planLevel', plan: 'now' }, { kind: 'raiseLevel', level: 8, limits, history });
  makeContainers(story, '/level-8');
  story.write(set('/level-8/set-early', 'value'), put('/lease', 'created', TTL_MS_MAX));
  keepQuotas(story);
  story.write(item('/queues/kept/items/'), story.named(item('/queues/emptied/items/')));
  // The later results depend on what this snapshot holds: the level, origins, TTLs and quotas.
  story.saveSnapshot();
  putValues(story);
  deleteQuotas(story);
  emptyContainers(story, '/level-7');
  emptyContainers(story, '/level-8');
  emptyQueue(story);
}

/** Adds the commands of these levels, which leave every later kind of snapshot record. */
function useLevels1To6(story: Story): void {
  story.write({ kind: 'setLimits', sessionsMax: 5_000 });
  const owned = encodeCommand({ ...make('/deep/er/child'), kind: 'createWithParents' }, { writeId: ownedWrite(1) });
  story.write(asCaller(text('alice'), owned), asCaller(text('bob'), owned));
  const session = story.open(40_000);
  const acl = [{ permissions: PERMISSION_READ, scheme: 'world', id: 'anyone' }];
  const guarded = { session, guard: { attachment: 1, authIds: [] } };
  story.write([{ kind: 'sessionAttach' }, { session }], [make('/guarded'), guarded]);
  story.write([{ kind: 'setAcl', path: '/guarded', acl, expectedVersion: 0 }, guarded], [set('/guarded', ''), guarded]);
  story.write({ kind: 'sessionsCheckpoint', checkpoints: [{ session, idleMs: 1_000 }] });
  story.pass(-1_000);
  story.write({
    kind: 'transaction',
    compares: [],
    then: [{ kind: 'advanceSequence', path: '/deep', next: 100 }, make('/deep/', '', { mode: 'persistentSequential' })],
    else: [],
  });
}

const UNMARKED = ['untouched', 'set-early', 'set-late', 'cleared', 'workers'];
const IMPLICIT = ['implicit', 'implicit-set', 'implicit-initialized'];

/** Adds containers with one child each. Those named `occupied` keep it, and so their origin. */
function makeContainers(story: Story, parent: string): void {
  story.write(make(parent));
  const create = (name: string, ...marker: (typeof IMPLICIT_MARKER)[]): Command => {
    const path = `${parent}/${name}`;
    const then = [make(path, null, { mode: 'container' }), ...marker, make(`${path}/child`)];
    return { kind: 'transaction', compares: [], then, else: [] };
  };
  story.write(...[...UNMARKED, 'occupied'].map((name) => create(name)));
  story.write(...[...IMPLICIT, 'implicit-occupied'].map((name) => create(name, IMPLICIT_MARKER)));
}

/** The cleanup spares an implicit container, or one from below level 8, that has got a value. */
function emptyContainers(story: Story, parent: string): void {
  story.write(set(`${parent}/set-late`, 'value'), set(`${parent}/cleared`, ''), set(`${parent}/implicit-set`, 'value'));
  story.write(make(`${parent}/implicit-initialized`, 'value', { ifAbsent: true }));
  const paths = [...UNMARKED, ...IMPLICIT].map((name) => `${parent}/${name}`);
  story.write(...paths.map((path) => remove(`${path}/child`)));
  story.reap(...paths);
}

/** The parents of an item are implicit containers, and only those within the grant are created. */
function emptyQueue(story: Story): void {
  story.write(item('/queues/kept/items/'), { ...item('/outside/grant/'), requiredDepth: 1 });
  story.write(set('/queues/emptied', 'value'), remove('/queues/emptied/items/0000000000'));
  story.reap('/queues/emptied/items');
  story.reap('/queues/emptied');
}

function putValues(story: Story): void {
  story.write(story.named(put('/lease', 'renewed', TTL_MS_MAX)), put('/leases/of/short', 'created', 500));
  story.write(put('/lease', 'another TTL', 500), put('/app', 'persistent', 500), put('/app/lasting', 'ephemeral', 500));
  story.write(put('/lease', 'refused'), put('/app/lasting', 'refused'), put('/app', 'set'), put('/put/new', 'created'));
  story.pass(400);
  story.write(put('/leases/of/short', 'renewed', 500));
  for (let times = 0; times < 2; times++) {
    story.pass(400);
    story.reap('/leases/of/short');
  }
}

/** A marked quota makes a container persistent, and is refused for other znodes that vanish. */
function keepQuotas(story: Story): void {
  story.write(make('/tenants'), make('/tenants/a', '', { mode: 'container' }), make('/tenants/a/child'));
  story.write(make('/tenants/b'), { kind: 'setQuota', path: '/tenants/b', quota });
  const paths = ['/tenants/a', '/lease', '/app/lasting'];
  story.write(...paths.map((path) => keepingQuotas({ kind: 'setQuota', path, quota })));
}

/** Only an unmarked delete removes a znode that has a quota. */
function deleteQuotas(story: Story): void {
  story.write(keepingQuotas(remove('/tenants/a/child')));
  story.reap('/tenants/a');
  story.write(
    keepingQuotas(remove('/tenants/a')),
    keepingQuotas({ kind: 'deleteRecursive', path: '/tenants', expectedVersion: -1 }),
    keepingQuotas({ kind: 'transaction', compares: [], then: [remove('/tenants/b')], else: [] }),
    asCaller(text('alice'), withQuotaMark(encodeCommand(remove('/tenants/b'), { writeId: ownedWrite(2) }))),
    remove('/tenants/b'),
  );
}
