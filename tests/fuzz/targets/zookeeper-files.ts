import { readFileSync } from 'node:fs';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { ImportError } from '@zkl/zookeeper';
import * as fc from 'fast-check';
import { adler32 } from '../../../packages/zookeeper/src/import/adler32.ts';
import type { DataFile } from '../../../packages/zookeeper/src/import/data-files.ts';
import { memoryFile, zxid } from '../../../packages/zookeeper/src/testing/test-snapshots-and-logs.ts';
import { replay } from '../../../packages/zookeeper/src/testing/test-replay.ts';
import { codeOf, must, type FuzzTarget } from '../engine/target.ts';

const RECORDED = new URL('../../../packages/zookeeper/testdata/zookeeper-3.8.0/version-2/', import.meta.url);
const SNAPSHOT = readFileSync(new URL('snapshot.42', RECORDED));
const [OLDER_LOG, LOG] = [readFileSync(new URL('log.23', RECORDED)), readFileSync(new URL('log.44', RECORDED))];
const CHUNK_BYTES = 500;
/** The offsets of a snapshot's two checksums, from its end. */
const SEALS_FROM_END = [46, 13];

function filesOf(snapshot: Uint8Array, log: Uint8Array): DataFile[] {
  return [
    memoryFile('snapshot', zxid(0, 0x42), snapshot, CHUNK_BYTES),
    memoryFile('log', zxid(0, 0x23), OLDER_LOG),
    memoryFile('log', zxid(0, 0x44), log, CHUNK_BYTES),
  ];
}

/** Imports the files, and checks that a server can load whatever the import accepts. */
async function run(files: DataFile[]): Promise<string> {
  let state;
  try {
    ({ state } = await replay(files));
  } catch (error) {
    return codeOf(error, ImportError);
  }
  const saved = Buffer.concat(Array.from(state.snapshot(), (chunk) => chunk.slice()));
  const loaded = new ZnodeStateMachine();
  await loaded.restore(memoryFile('snapshot', state.appliedZxid, saved).open());
  must(loaded.digest === state.digest, 'the imported state changes when it is saved and loaded');
  return 'ok';
}

function sealSnapshot(input: Uint8Array): Uint8Array {
  const bytes = Buffer.from(input);
  for (const at of SEALS_FROM_END.map((distance) => bytes.length - distance)) {
    if (at >= 0) bytes.writeBigUInt64BE(BigInt(adler32(bytes, 0, at)), at);
  }
  return bytes;
}

function sealLog(input: Uint8Array): Uint8Array {
  const bytes = Buffer.from(input);
  for (let at = 16; at + 12 <= bytes.length;) {
    const end = at + 12 + bytes.readUInt32BE(at + 8);
    if (end === at + 12 || end >= bytes.length) break;
    bytes.writeBigUInt64BE(BigInt(adler32(bytes, at + 12, end)), at);
    bytes.write('B', end);
    at = end + 1;
  }
  return bytes;
}

function covers(...names: string[]): string[] {
  return ['chunked-input', 'data-tree', 'finish-tree', 'replay', ...names].map(
    (name) => `packages/zookeeper/src/import/${name}.ts`,
  );
}

/** Shorten the zero padding of ZooKeeper's log file, or most mutations would hit only that. */
const SHORT_LOG = LOG.subarray(0, LOG.findLastIndex((byte) => byte !== 0) + 20);

export const zookeeperFileTargets: readonly FuzzTarget[] = [
  {
    name: 'zookeeper-snapshot',
    covers: covers('snapshot-file'),
    valid: fc.constant(new Uint8Array(SNAPSHOT)),
    seal: sealSnapshot,
    runs: 300,
    run: (input) => run(filesOf(input, LOG)),
  },
  {
    name: 'zookeeper-log',
    covers: covers('log-file', 'transactions'),
    valid: fc.constant(new Uint8Array(SHORT_LOG)),
    seal: sealLog,
    runs: 300,
    run: (input) => run(filesOf(SNAPSHOT, input)),
  },
];
