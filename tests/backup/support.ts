import { writeFile } from 'node:fs/promises';
import { Writable } from 'node:stream';
import { createClient, type Client, type NodeClientOptions } from '@zkl/client-sdk';
import { loadBackup, type Until } from '@zkl/server/backup';
import type { Cleanup } from '../support/cleanup.ts';

/** Limits with which a few MiB of writes cause snapshots and purge the log. */
export const SHORT_LOG = { snapshotEveryBytes: 65_536, logSegmentBytes: 1 << 20, logRetainedBytes: 0 };

export const zxidOf = (zxid: bigint) => ({ epoch: Number(zxid >> 32n), counter: Number(zxid & 0xffff_ffffn) });

export function clientOf(cleanup: Cleanup, port: number, options: Partial<NodeClientOptions> = {}): Client {
  const client = createClient({ ...options, endpoints: [`127.0.0.1:${port}`] });
  cleanup.add(() => client.close());
  return client;
}

/** Returns the text of a znode in a backup, or the error code if it cannot be read. */
export async function textIn(backup: string, path: string, at?: Until): Promise<string> {
  const answer = (await loadBackup(backup, at)).state.get(path);
  return answer.kind === 'error' ? answer.code : Buffer.from(answer.data ?? []).toString();
}

/** Creates `count` znodes of 256 KiB each. */
export async function addBulk(client: Client, count: number): Promise<void> {
  for (let made = 0; made < count; made++) await client.create(`/bulk-${made}`, new Uint8Array(1 << 18).fill(made));
}

/** Returns a writable stream that blocks on its first chunk until `meanwhile` has finished. */
export function stallingStream(meanwhile: () => Promise<unknown>) {
  const pages: Buffer[] = [];
  const stream = new Writable({
    write: (page: Buffer, _, done) => {
      if (pages.push(page) > 1) done();
      else meanwhile().then(() => done(), done);
    },
  });
  return Object.assign(stream, { saveAs: (file: string) => writeFile(file, pages) });
}
