import { readdirSync, readFileSync } from 'node:fs';
import { encodeResult } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import type { CommittedBlock } from './committed-block.js';
import { stream } from './testing/dump.js';
import { ZnodeStateMachine } from './znode-state-machine.js';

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

  it('the recording of release 0.1 has a log that still gives the same results, and the same digest after every block', () => {
    expect(replayed().znodeCount).toBeGreaterThan(20);
  });

  it('the recording of release 0.1 has a snapshot that restores to the same state as its log', async () => {
    const machine = new ZnodeStateMachine();
    await machine.restore(stream([snapshot]));
    expect(machine.digest).toBe(log.at(-1)?.digest);
    expect([...machine.sessions()].length).toBeGreaterThan(0);
    expect(machine.clientCount).toBeGreaterThan(1);
  });
});

describe('a server that must be able to go back to release 0.1', () => {
  it('the state machine writes byte for byte the snapshot that release 0.1 writes for the same log', () => {
    const machine = new ZnodeStateMachine();
    const log = JSON.parse(readFileSync(new URL('0.1/log.json', releases), 'utf8')) as Recorded[];
    for (const { payload, ...block } of log) machine.apply({ ...block, payload: Buffer.from(payload, 'base64') });
    const chunks = [...machine.snapshot()].map((chunk) => Buffer.from(chunk));
    expect(Buffer.concat(chunks).equals(readFileSync(new URL('0.1/snapshot.bin', releases)))).toBe(true);
  });
});
