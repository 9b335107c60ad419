import { ZklError, type Stat } from '@zkl/client-sdk/web';
import { describe, expect, it } from 'vitest';
import { encodeText } from './value-text.ts';
import { createZnode, deleteZnode, replaceValue, type WriteClient } from './conditional-writes.ts';

const [OLD, NEW] = [encodeText('old'), encodeText('new')];
const reviewed = { data: OLD, stat: { mzxid: 7n, dataLength: 3, numChildren: 0 } as Stat };
const LOST = new ZklError({ code: 'TIMEOUT', message: '', outcome: 'unknown' });
const rejection = (code: string): ZklError => new ZklError({ code, message: '', outcome: 'rejected' });

/** Every write ends with `write`, and every read finds `found`. */
function clientOf(write: 'then' | 'else' | ZklError, found: Uint8Array | undefined | ZklError) {
  const steps: unknown[][] = [];
  const commit = () =>
    write instanceof Error
      ? Promise.reject(write)
      : Promise.resolve({ branch: write, results: [{ kind: 'created', path: '/a1' }] });
  const read = () => (found instanceof Error ? Promise.reject(found) : Promise.resolve(found && { data: found }));
  const transaction: object = new Proxy(
    {},
    {
      get: (_, name) =>
        name === 'commit' ? commit : (...args: unknown[]) => (steps.push([name, ...args]), transaction),
    },
  );
  const client = { transaction: () => transaction, get: read, exists: read } as unknown as WriteClient;
  return { client, steps };
}

describe('a write of the console', () => {
  it('is conditional on the reviewed mzxid and value, and deletes only children that were shown', async () => {
    const { client, steps } = clientOf('then', OLD);
    const conditions = [
      ['when', '/a', { mzxid: 7n }],
      ['when', '/a', { value: OLD }],
    ];
    await replaceValue(client, '/a', reviewed, NEW);
    await deleteZnode(client, '/a', reviewed);
    expect(steps).toEqual([
      ...conditions,
      ['set', '/a', NEW],
      ['otherwise'],
      ...conditions,
      ['delete', '/a'],
      ['otherwise'],
    ]);
  });

  it.each([
    ['a failed condition', 'else', OLD, 'conflict'],
    ['a repeated attempt', 'else', NEW, 'done'],
    ['a lost response', LOST, NEW, 'done'],
    ['a write that may still be applied', LOST, OLD, 'unknown'],
    ['a lost response without a quorum', LOST, rejection('NO_QUORUM'), 'unknown'],
  ] as const)('reports %s', async (_, write, found, kind) => {
    expect(await replaceValue(clientOf(write, found).client, '/a', reviewed, NEW)).toMatchObject({ kind });
  });

  it('resolves the outcome of a create or a delete, except for a sequential znode', async () => {
    const create = (write: 'then' | ZklError, found: Uint8Array, sequential: boolean) =>
      createZnode(clientOf(write, found).client, '/a', NEW, { mode: 'persistent', sequential, parents: [] });
    expect(await create('then', NEW, true)).toEqual({ kind: 'done', path: '/a1' });
    expect(await create(LOST, NEW, true)).toEqual({ kind: 'unknown' });
    expect(await create(LOST, NEW, false)).toEqual({ kind: 'done', path: '/a' });
    expect(await create(rejection('NODE_EXISTS'), OLD, false)).toEqual({ kind: 'conflict' });
    expect(await deleteZnode(clientOf(LOST, undefined).client, '/a', reviewed)).toMatchObject({ kind: 'done' });
    expect(await deleteZnode(clientOf(LOST, OLD).client, '/a', reviewed)).toEqual({ kind: 'unknown' });
  });

  it('passes on other rejections', async () => {
    const { client } = clientOf(rejection('QUOTA_EXCEEDED'), NEW);
    await expect(replaceValue(client, '/a', reviewed, NEW)).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED' });
  });
});
