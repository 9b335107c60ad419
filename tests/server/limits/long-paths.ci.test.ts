import { ConnectError, createClient } from '@connectrpc/connect';
import { ErrorDetailSchema, ZnodeService } from '@zkl/protocol';
import { PATH_BYTES_MAX } from '@zkl/wire';
import { expect, it } from 'vitest';
import { transportOf } from '../../auth/support.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { PATIENCE_MS } from '../../support/until.ts';

it('a server serves a path of the maximum length, and keeps it out of the headers of an error', async () => {
  await using cleanup = new Cleanup();
  const { server } = await startServer(cleanup);
  const client = await server.client({ timeoutMs: PATIENCE_MS });
  const path = `/${'中'.repeat((PATH_BYTES_MAX - 1) / 3)}`;
  const grpc = createClient(ZnodeService, transportOf(cleanup, server.address.port, 'gRPC'));
  const error = ConnectError.from(await grpc.get({ path }).catch((thrown: unknown) => thrown));
  expect(error.findDetails(ErrorDetailSchema)).toMatchObject([{ code: 'NO_NODE', path: `${path.slice(0, 256)}...` }]);
  await expect(client.get(path)).rejects.toMatchObject({ code: 'NO_NODE' });

  const mirror = await client.mirror('/');
  await client.create(path, 'x');
  await expect.poll(() => mirror.get(path)?.text()).toBe('x');
  expect((await client.listChildren('/')).children).toMatchObject([{ path }]);
  expect((await client.history(path)).versions).toHaveLength(1);
  await mirror.close();
});
