import assert from 'node:assert/strict';
import { ZklError } from '@zkl/client-sdk';
import { zklCoordinator } from '@zkl/node-cron';
import { Redlock } from '@zkl/redlock';
import { startTestCluster } from '@zkl/testing';

const cluster = await startTestCluster({ servers: 1 });
try {
  const client = cluster.client();
  assert.equal(await zklCoordinator(client).shouldRun('report:1', 1_000), true);
  assert.equal(await new Redlock([client]).using(['stock'], 20_000, async () => 'done'), 'done');

  const ofOtherRelease = Object.create(client, { [Symbol.for('zkl.internals')]: { value: { release: '99.0' } } });
  assert.throws(() => zklCoordinator(ofOtherRelease), ZklError);
  assert.throws(() => new Redlock([ofOtherRelease]), ZklError);
} finally {
  await cluster[Symbol.asyncDispose]();
}
