// `cp`, `mv` and `export | import` must give a tree that behaves like the original, or must name
// the difference in an error or a note.
import { writeFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { Inspector } from '@zkl/client-sdk/inspect';
import { requests, type RawClient } from '@zkl/zookeeper/testing';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { openSession } from '../../zookeeper/harness.ts';
import { type Site, siteAt, startSite } from './transfer-site.ts';

const cleanup = new Cleanup();
let site: Site;
let zookeeper: RawClient;
beforeAll(async () => {
  site = await startSite(cleanup, { zookeeper: { enabled: true } });
  zookeeper = (await openSession(cleanup, site.endpoint)).client;
});
afterAll(() => cleanup[Symbol.asyncDispose]());

const rarely = fc.nat(11).map((n) => n === 11);
const znode = fc.record({
  parent: fc.nat(),
  data: fc.option(fc.uint8Array({ maxLength: 4 })),
  kind: fc.constantFrom('plain', 'container', 'ttl'),
  /** Its sequential children. False stands for one that has been taken from the queue. */
  queue: fc.array(fc.boolean(), { maxLength: 4 }),
  hasEphemeral: rarely,
  hasQuota: rarely,
  hasAcl: rarely,
});
type Plan = typeof znode extends fc.Arbitrary<infer Value> ? Value[] : never;

async function build(plan: Plan): Promise<string> {
  const { client } = site;
  const paths: string[] = [];
  for (const [index, { parent, data, kind, queue, hasEphemeral, hasQuota, hasAcl }] of plan.entries()) {
    const path = index === 0 ? site.newPath() : `${paths[parent % index]}/n${index}`;
    paths.push(path);
    await client.create(path, data, kind === 'container' ? { mode: kind } : kind === 'ttl' ? { ttlMs: 3_600_000 } : {});
    // An emptied container would be deleted in the middle of the test.
    if (kind === 'container') await client.create(`${path}/anchor`);
    for (const isKept of queue) {
      const entry = await client.create(`${path}/job-`, 'job', { sequential: true });
      if (!isKept) await client.delete(entry.path);
    }
    if (hasEphemeral) await zookeeper.call(requests.create(`${path}/lock-`, '', { flags: 3 }));
    if (hasQuota) await client.setQuota(path, { countHard: 1_000 });
    if (hasAcl)
      await zookeeper.call(
        requests.create(`${path}/acl`, '', { acl: [{ scheme: 'world', id: 'anyone', permissions: 1 }] }),
      );
  }
  return paths[0]!;
}

/** What clients can observe, by aspect and relative path. The counter is found by a real create. */
async function observe(root: string) {
  const { client } = site;
  const seen = {
    data: new Map<string, { [aspect: string]: unknown; next: number }>(),
    ephemeral: [] as string[],
    quota: [] as string[],
    ACL: [] as string[],
  };
  const attributes = (await new Inspector(client).listAttributes(root)).znodes;
  for (const [relative, data] of Object.entries(await site.dump(root))) {
    const path = relative === '.' ? root : `${root}/${relative}`;
    if ((await client.exists(path))!.ephemeralOwner !== 0n) {
      seen.ephemeral.push(relative);
      continue;
    }
    const { container = false, ttlMs, hasQuota, hasAcl } = attributes.find((each) => each.path === path) ?? {};
    const probe = await client.create(`${path}/job-`, null, { sequential: true });
    await client.delete(probe.path);
    seen.data.set(relative, { data, container, ttlMs, next: Number(probe.path.slice(-10)) });
    if (hasQuota) seen.quota.push(relative);
    if (hasAcl) seen.ACL.push(relative);
  }
  return seen;
}

async function transfer(
  way: string,
  from: string,
  to: string,
  isForced: boolean,
): Promise<{ code: number; stderr: string }> {
  const options = isForced ? ['--drop-acls'] : [];
  if (way === 'cp') return site.run(['cp', from, to, ...options]);
  if (way === 'mv') return site.run(['mv', from, to, ...options, ...(isForced ? ['--drop-quotas'] : [])]);
  const [exported, file] = [
    await site.run(['export', from, ...(isForced ? ['--all-counters'] : [])]),
    join(site.directory, 'export.json'),
  ];
  await writeFile(file, exported.stdout);
  const { code, stderr } = await site.run(['import', to, '--from-file', file, ...options]);
  return { code, stderr: exported.stderr + stderr };
}

test.each(['cp', 'mv', 'export | import'])(
  '%s preserves how the znodes of a tree behave, or reports what differs',
  async (way) => {
    const property = fc.property(
      fc.array(znode, { minLength: 1, maxLength: 5 }),
      fc.boolean(),
      async (plan, isForced) => {
        // Observing advances the counters, so an identical tree stands in for the source.
        const [twin, from, to] = [await build(plan), await build(plan), site.newPath()];
        const wanted = await observe(twin);
        const { code, stderr } = await transfer(way, from, to, isForced);
        const uncopyable = (['ephemeral', 'quota', 'ACL'] as const).filter((aspect) => wanted[aspect].length > 0);
        if (code !== 0) {
          expect(uncopyable.filter((aspect) => stderr.includes(aspect))).not.toEqual([]);
          expect([await site.client.exists(to), await observe(from)]).toEqual([undefined, wanted]);
          return;
        }
        const copied = (await observe(to)).data;
        // A container with a value becomes persistent, with a note.
        const valued = [...wanted.data.values()].filter(({ container, data }) => container && data);
        expect(stderr.includes('so the copy is persistent')).toBe(valued.length > 0);
        for (const znode of valued) znode['container'] = false;
        // Only the counter of a znode without sequential children may be missing, and only with a
        // note.
        for (const [path, znode] of stderr.includes('Left out the sequence counter') ? wanted.data : []) {
          const isQueue = [...wanted.data.keys()].some(
            (child) => posix.dirname(child) === path && /\d{10}$/.test(child),
          );
          if (!isQueue) znode.next = copied.get(path)!.next;
        }
        expect(copied).toEqual(wanted.data);
        for (const aspect of uncopyable) expect(stderr).toContain(aspect);
      },
    );
    await fc.assert(property, { numRuns: 20 });
  },
);

test('importing an export without sequence counters, as from release 0.3, preserves the order of a queue', async () => {
  const [root, file] = [site.newPath(), join(site.directory, 'old.json')];
  const znodes = ['job-0000000007', 'backup-1700000000'].map((path) => ({ path, value: '' }));
  await writeFile(file, JSON.stringify({ format: 'zkl-export/1', znodes }));
  expect((await site.run(['import', root, '--from-file', file])).stdout).toContain('1 sequence counter advanced');
  expect((await site.run(['import', root, '--from-file', file, '--check'])).code).toBe(0);
  expect((await site.client.create(`${root}/job-`, null, { sequential: true })).path).toBe(`${root}/job-0000000008`);
});

test('an export at an earlier zxid has the sequence counter of that time', async () => {
  const root = await site.tree({ a: '', b: '' });
  const { zxid } = await site.client.delete(`${root}/a`);
  for (const change of [
    () => site.client.create(`${root}/c`),
    () => site.client.set(root, 'x'),
    () => site.client.create(`${root}/d`),
  ]) {
    await change();
    expect((await site.run(['export', root, '--all-counters', '--at', `0x${zxid.toString(16)}`])).stdout).toContain(
      '"sequence": 2}',
    );
  }
});

test.each([2 ** 30, 2 ** 31 - 1])(
  'the sequence counter %i survives a copy although cversion overflows',
  async (sequence) => {
    const [root, file] = [site.newPath(), join(site.directory, 'high.json')];
    await writeFile(file, JSON.stringify({ format: 'zkl-export/1', znodes: [{ path: '.', value: null, sequence }] }));
    expect((await site.run(['import', root, '--from-file', file])).stderr).toContain('are used up');
    expect((await site.run(['export', root, '--all-counters'])).stdout).toContain(`"sequence": ${sequence}}`);
    expect((await zookeeper.call(requests.exists(root)))?.cversion).toBe((2 * sequence) | 0);
    expect((await site.client.create(`${root}/n`, null, { sequential: true })).path).toBe(`${root}/n${sequence}`);
  },
);

test('below feature level 5, copying a queue is refused before the first write, and other lost sequence counters are reported', async () => {
  await using own = new Cleanup();
  const { server } = await startServer(own, { dependencies: { levelMax: 3 } }, 3);
  const old = await siteAt(own, `127.0.0.1:${server.address.port}`);
  const [queue, config] = [await old.tree({ taken: '', 'job-0000000001': '' }), await old.tree({ taken: '', a: '' })];
  for (const root of [queue, config]) await old.client.delete(`${root}/taken`);
  expect(await old.run(['mv', queue, '/new'])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('HAS_SEQUENCE') as string,
  });
  expect([await old.client.exists('/new'), await old.dump(queue)]).toEqual([
    undefined,
    { '.': null, 'job-0000000001': '' },
  ]);
  expect(await old.run(['mv', config, '/new'])).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('numbers will repeat') as string,
  });
  await expect(old.client.transaction().advanceSequence('/new', 5).commit()).rejects.toMatchObject({
    code: 'UNIMPLEMENTED',
  });
  await expect(old.client.create(`/${'x'.repeat(4_096)}`)).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
});
