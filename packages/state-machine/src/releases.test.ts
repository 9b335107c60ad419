import { readdirSync, readFileSync } from 'node:fs';
import { encodeResult } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import type { CommittedBlock } from './committed-block.ts';
import { stream } from './testing/dump.ts';
import { ZnodeStateMachine } from './znode-state-machine.ts';

const releases = new URL('../testdata/releases/', import.meta.url);

/**
 * A recorded log block with its results and the hash of the state after it. Bytes are in base64.
 */
interface Recorded extends Omit<CommittedBlock, 'payload'> {
  readonly payload: string;
  readonly results: readonly string[];
  readonly digest: string;
}

describe.each(readdirSync(releases))('the test data recorded by release %s', (release) => {
  const log = JSON.parse(readFileSync(new URL(`${release}/log.json`, releases), 'utf8')) as Recorded[];
  const snapshot = readFileSync(new URL(`${release}/snapshot.bin`, releases));

  function replayed(): ZnodeStateMachine {
    const machine = new ZnodeStateMachine();
    for (const { payload, results, digest, ...block } of log) {
      const answers = machine.apply({ ...block, payload: new Uint8Array(Buffer.from(payload, 'base64')) });
      const at = `the block after ${block.epoch}:${block.firstCounter - 1}`;
      expect(
        answers.map((result) => Buffer.from(encodeResult(result)).toString('base64')),
        at,
      ).toEqual(results);
      expect(machine.digest, at).toBe(digest);
    }
    return machine;
  }

  it('has a log that still gives the same results, and the same digest after every block', () => {
    expect(replayed().znodeCount).toBeGreaterThan(20);
  });

  it('has a snapshot that restores to the same state as its log', async () => {
    const machine = new ZnodeStateMachine();
    await machine.restore(stream([snapshot]));
    expect(machine.digest).toBe(log.at(-1)?.digest);
    expect([...machine.sessions()].length).toBeGreaterThan(0);
    expect(machine.clientCount).toBeGreaterThan(1);
  });

  // After a rollback, that release must read the snapshots of this one.
  it('has a snapshot that this release writes byte for byte for the same log', () => {
    // Copy the chunks, because each is valid only until the next is requested.
    const chunks = Array.from(replayed().snapshot(), (chunk) => Buffer.from(chunk));
    expect(Buffer.concat(chunks).equals(snapshot)).toBe(true);
  });
});
