import { constants } from 'node:http2';
import { afterEach, describe, expect, it } from 'vitest';
import { closeAll, dial, get2, open, session, until } from '../../testing/test-port.ts';

afterEach(closeAll);

describe('floods', () => {
  it('ends a connection that resets streams as fast as it opens them', async () => {
    const { port } = await open({ http2ResetBurst: 50, http2ResetsPerSecond: 1 }, () => undefined);
    const client = session(port);
    const goaway = new Promise<number>((resolve) => client.once('goaway', resolve));
    await new Promise((resolve) => client.once('remoteSettings', resolve));
    for (let count = 0; count < 500 && !client.closed && !client.destroyed; count++) {
      const stream = client.request({ ':path': '/' });
      stream.on('error', () => undefined);
      stream.close(constants.NGHTTP2_CANCEL);
      if (count % 20 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    expect(await goaway).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    await until(() => port.connections === 0);
  });

  it('ends a connection that floods with pings', async () => {
    const { port } = await open({ http2ControlFramesMax: 100 });
    const client = session(port);
    const goaway = new Promise<number>((resolve) => client.once('goaway', resolve));
    await new Promise((resolve) => client.once('connect', resolve));
    for (let count = 0; count < 1_000 && !client.destroyed; count++) {
      await new Promise<void>((resolve) => {
        if (client.destroyed || !client.ping(() => resolve())) resolve();
      });
    }
    expect(await goaway).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  });

  it("takes a ping for all that it sends, as gRPC's clients measure the bandwidth", async () => {
    const pieces = 40;
    const { port } = await open({ http2ControlFramesMax: 10 }, (request, response) => {
      if (request.url === '/short') return void response.end();
      let sent = 0;
      // The next piece leaves when the client has had its say about the one before.
      request.on('data', () => {
        sent += 1;
        if (sent === pieces) response.end('last');
        else (response as NodeJS.WritableStream).write('piece');
      });
    });
    const client = session(port);
    const stream = client.request({ ':method': 'POST', ':path': '/' });
    const ended = new Promise<void>((resolve, reject) => {
      stream.on('end', resolve);
      stream.on('error', reject);
      client.on('close', () => reject(new Error('the connection was ended')));
    });
    stream.on('data', () => {
      client.ping(() => {
        if (!stream.destroyed) stream.write('more');
      });
    });
    stream.write('first');
    await ended;
    for (let count = 0; count < pieces; count++) {
      expect(await get2(client, '/short')).toBe('');
      await new Promise<void>((resolve) => void client.ping(() => resolve()));
    }
    expect(client.closed).toBe(false);
  });

  it('ends a connection that floods with settings', async () => {
    const { port } = await open({ http2ControlFramesMax: 100 });
    const client = dial(port);
    const emptySettings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
    client.socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    for (let count = 0; count < 1_000 && !client.closed(); count++) {
      client.socket.write(emptySettings);
      if (count % 50 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    await until(() => client.closed());
  });
});
