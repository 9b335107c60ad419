import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { ZXID_ZERO } from '@zkl/wire';
import { JuteWriter, MemoryHost, RawClient, requests as r, type RawRequest } from '@zkl/zookeeper/testing';
import * as fc from 'fast-check';
import { WORDS } from '../../../packages/zookeeper/src/four-letter-words.ts';
import { x509Subject } from '../../../packages/zookeeper/src/x509-subject.ts';
import { codeOf, must, type FuzzTarget } from '../engine/target.ts';

const SOURCES = 'packages/zookeeper/src';
/**
 * The fake host is replaced after this many inputs, so that its tree and its sessions stay small.
 */
const INPUTS_PER_HOST = 100;

const path = fc.constantFrom('/', '/a', '/a/b', '/b', '/zookeeper/config');
const acl = fc.array(
  fc.constantFrom(
    { scheme: 'world', id: 'anyone', permissions: 31 },
    { scheme: 'auth', id: '', permissions: 3 },
    { scheme: 'ip', id: '10.0.0.0/8', permissions: 31 },
  ),
  { minLength: 1, maxLength: 2 },
);
const options = fc.record({ acl, flags: fc.nat(6) });
const step: fc.Arbitrary<RawRequest> = fc
  .tuple(path, options)
  .chain(([p, o]) =>
    fc.constantFrom<RawRequest>(
      r.create2(p, 'x', o),
      r.createTtl(p, null, 9, o),
      r.setData(p, 'y'),
      r.delete(p),
      r.check(p),
    ),
  );
const request: fc.Arbitrary<RawRequest> = fc.oneof(
  step,
  fc.array(step, { maxLength: 3 }).map((steps) => r.multi(...steps)),
  fc
    .tuple(path, acl)
    .chain(([p, entries]) =>
      fc.constantFrom<RawRequest>(
        ...[r.exists(p, true), r.getData(p, true), r.getChildren2(p, true), r.getAcl(p), r.setAcl(p, entries)],
        ...[r.getEphemerals(p), r.getAllChildrenNumber(p), r.multiRead(r.getData(p), r.getChildren(p)), r.whoAmI()],
        ...[r.addWatch(p, true), r.removeWatches(p, 3), r.setWatches(ZXID_ZERO, { data: [p], recursive: [p] })],
        ...[r.sync(p), r.ping(), r.auth('digest', 'user:password'), r.closeSession()],
      ),
    ),
);

function streamOf(all: readonly RawRequest[]): Uint8Array {
  const out = new JuteWriter();
  const client = new RawClient((bytes) => out.raw(bytes));
  void client.connect();
  for (const one of all) void client.send(one);
  return out.take();
}

let host: MemoryHost | undefined;
let inputs = 0;

async function serve(input: Uint8Array): Promise<string> {
  if (host === undefined || ++inputs % INPUTS_PER_HOST === 0) host = new MemoryHost();
  const socket = host.openSocket({ isRaw: true });
  socket.receive(Buffer.from(input));
  await host.settle();
  const wasClosed = socket.isDestroyed;
  socket.receive('end');
  await host.settle();
  host.links.clear();
  const failure = host.lines.splice(0).find(({ event }) => event === 'zookeeper_connection_failed');
  if (failure !== undefined) throw new Error('the front end threw', { cause: failure });
  const { connections, watches } = host.frontEnd.stats;
  must(
    socket.isDestroyed && connections + watches + host.partialFrames.size === 0,
    'the connection left something behind',
  );
  const output = Buffer.concat(socket.writes);
  const head = Buffer.from(input).toString('latin1', 0, 4);
  if (WORDS.some((word) => word === head)) {
    must(/^[ -~\n\t]+$/.test(output.toString('latin1')), 'the response to a four-letter word is not text');
    return 'word';
  }
  let at = 0;
  while (at + 4 <= output.length) at += 4 + output.readUInt32BE(at);
  must(at === output.length, 'the output ends within a frame');
  return output.length === 0 ? 'no session' : wasClosed ? 'closed' : 'ok';
}

export const zookeeperTargets: readonly FuzzTarget[] = [
  {
    name: 'zookeeper-connection',
    covers: [
      ...['jute', 'connection/frame-input', 'connection/connect-frames', 'connection/request'],
      ...['operations/auth-ids', 'operations/reads', 'operations/watch-requests', 'operations/writes'],
    ].map((name) => `${SOURCES}/${name}.ts`),
    valid: fc.oneof(
      { weight: 7, arbitrary: fc.array(request, { maxLength: 8 }).map(streamOf) },
      { weight: 1, arbitrary: fc.constantFrom(...WORDS).map((word) => Buffer.from(word)) },
    ),
    run: serve,
    runs: 400,
    timeMsMax: 1_000,
    sharesProcess: true,
  },
  {
    name: 'x509-subject',
    covers: [`${SOURCES}/x509-subject.ts`],
    valid: fc.constantFrom(...rootCertificates.slice(0, 20)).map((pem) => new X509Certificate(pem).raw),
    run: (input) => {
      try {
        return x509Subject(Buffer.from(input)) ? 'ok' : 'no subject';
      } catch (error) {
        return codeOf(error, RangeError);
      }
    },
  },
];
