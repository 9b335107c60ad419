import { createHash } from 'node:crypto';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Block } from '@zkl/consensus';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openDataFolder } from './data-directory.ts';
import { MemoryDisk } from './disk/memory-disk.ts';
import type { FileLogStore } from './file-log-store.ts';
import { inspectFolder } from './inspect.ts';
import { fillDirectory } from './testing/test-store.ts';

const releases = fileURLToPath(new URL('../testdata/releases/', import.meta.url));

/** Copies a release's recorded data directory, because opening a store modifies it. */
function copyOf(release: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'zkl-release-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  cpSync(join(releases, release, 'data'), directory, { recursive: true });
  return directory;
}

const open = (directory: string): Promise<FileLogStore> =>
  openDataFolder(directory, { clusterId: 'recorded', serverId: 1, segmentBytes: 4_096 });

const hashOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

async function contentOf(store: FileLogStore): Promise<unknown[]> {
  const recovered = await store.open();
  const read = await store.read(recovered.firstZxid, Number.MAX_SAFE_INTEGER);
  const blocks: readonly Block[] = read.kind === 'blocks' ? read.blocks : [];
  const snapshot = await store.openSnapshot();
  const chunks: Buffer[] = [];
  for await (const chunk of snapshot?.chunks ?? []) chunks.push(Buffer.from(chunk));
  await snapshot?.close();
  const head = { recovered, snapshot: hashOf(Buffer.concat(chunks)), format: store.format, notes: [...store.notes] };
  return [head, ...blocks.map(describeBlock)];
}

function describeBlock({ record: _, payload, ...fields }: Block): unknown {
  return { ...fields, sha256: hashOf(payload) };
}

describe.each(readdirSync(releases))('the data directory of release %s', (release) => {
  const expected = JSON.parse(readFileSync(join(releases, release, 'content.json'), 'utf8')) as unknown[];

  it('opens with the recorded log and snapshot, also when it is opened a second time', async () => {
    const directory = copyOf(release);
    for (let time = 0; time < 2; time++) {
      const store = await open(directory);
      expect(await contentOf(store)).toMatchObject(expected);
      await store.close();
    }
  });

  it('a data directory of an earlier release passes inspection without faults', async () => {
    const { faults, segments, snapshots } = await inspectFolder(copyOf(release));
    expect(faults).toEqual([]);
    expect(segments.filter(({ tail }) => tail !== 'clean')).toEqual([]);
    expect(snapshots.map(({ state }) => state)).toEqual(['whole', 'whole']);
  });
});

// Earlier releases must read these files after a downgrade, so a change needs a new format version.
it('writes the same bytes as release 0.8', async () => {
  const device = new MemoryDisk();
  await fillDirectory(device);
  const paths = device.files.filter((path) => /hard-state|snapshot|log-0*[12]\./.test(path));
  expect(paths.map((path) => `${path} ${hashOf(device.contents(path)).slice(0, 16)}`)).toEqual([
    '/data/hard-state 813bc3633c91c46a',
    '/data/log-00000000000001.zkl a6028595aa9ea35d',
    '/data/log-00000000000002.zkl 3e313c0c7d9d62bd',
    '/data/snapshot-0000000100000004.zkl 348442b47f30bc49',
    '/data/snapshot-0000000200000004.zkl 8fe24a9ad4df3c5e',
  ]);
});
