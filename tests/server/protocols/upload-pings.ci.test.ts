import { once } from 'node:events';
import { connect, type ClientHttp2Session } from 'node:http2';
import { create, toBinary } from '@bufbuild/protobuf';
import { AttachRequestSchema } from '@zkl/protocol';
import { expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';

const PIECE = Buffer.alloc(2_000);
/** The gRPC prefix of a message of 1 MiB. */
const LARGE_PREFIX = Buffer.of(0, 0, 16, 0, 0);
/** Repeats the field `ping`. Like writes on a leader without a quorum, it causes little output. */
const PADDED_HEARTBEAT = Buffer.alloc(2_000, Buffer.of(0x18, 1));
const ATTACH = '/zkl.v1.SessionService/Attach';
const CREATE = '/zkl.v1.ZnodeService/Create';

it.for([
  ['a stream', ATTACH, 'application/grpc'],
  ['a gRPC call', CREATE, 'application/grpc'],
  ['a Connect call', CREATE, 'application/proto'],
])('a server pings during the upload of %s, but not for complete requests', async ([, path, type]) => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startServer(cleanup);
  const pings = { uploading: 0, complete: 0 };
  const open = (name: keyof typeof pings): ClientHttp2Session => {
    const session = connect(baseUrl).on('ping', () => (pings[name] += 1));
    cleanup.add(() => session.destroy());
    return session;
  };
  const upload = open('uploading').request({ ':method': 'POST', ':path': path, 'content-type': type });
  upload.write(LARGE_PREFIX);
  const other = open('complete');
  const attach = other.request({ ':method': 'POST', ':path': ATTACH, 'content-type': 'application/grpc' });
  attach.write(framed(toBinary(AttachRequestSchema, create(AttachRequestSchema, { hello: { layout: 1 } }))));
  await once(attach, 'data');
  // A request that has ended must not count as an upload.
  const call = other.request({ ':method': 'POST', ':path': CREATE, 'content-type': type });
  await once(call.end(framed(PIECE)).resume(), 'close');

  await until(() => {
    upload.write(PIECE);
    attach.write(framed(PADDED_HEARTBEAT));
    return pings.uploading >= 3;
  });
  expect(attach.closed).toBe(false);
  expect(pings.complete).toBe(0);
});

function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.byteLength, 1);
  return Buffer.concat([prefix, message]);
}
