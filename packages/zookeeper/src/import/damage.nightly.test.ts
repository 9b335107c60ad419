// Damages each byte of small files. The import must never succeed with fewer writes in silence.
import { ZXID_ZERO } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import type { DataFile } from './data-files.ts';
import { ImportError } from './import-error.ts';
import { encodeLog, encodeSnapshot, memoryFile, numbered, txn, zxid } from '../testing/test-snapshots-and-logs.ts';
import { replay } from '../testing/test-replay.ts';

const SESSION = zxid(7, 7);
const TRANSACTIONS = numbered(zxid(1, 1), [
  txn.create('/b', 1),
  txn.setData('/a', Buffer.from('BB'), 1),
  txn.delete('/b'),
]);
const SNAPSHOT = encodeSnapshot({
  sessions: [[SESSION, 4_000]],
  acls: new Map([[1, [{ permissions: 1, scheme: 'ip', id: '::1' }]]]),
  znodes: [{ path: '' }, { path: '/a', data: Buffer.from('a'), aclKey: 1, owner: SESSION }],
  digestZxid: ZXID_ZERO,
  lastZxid: ZXID_ZERO,
});
// The padding is long enough that some damaged lengths point into it.
const LOG = encodeLog(TRANSACTIONS, 300);
/** The offsets at which the header and each record end. */
const ENDS = [0, 1, 2, 3].map((count) => encodeLog(TRANSACTIONS.slice(0, count), 0).length);
const [HEADER_END, , , RECORDS_END] = ENDS as [number, number, number, number];

const snapshot = (bytes = SNAPSHOT, id = ZXID_ZERO): DataFile => memoryFile('snapshot', id, bytes, 50);
const log = (bytes = LOG): DataFile => memoryFile('log', zxid(1, 1), bytes, 50);

/** `refused`, or the number of transactions that were applied and whether there was a warning. */
async function outcome(...files: DataFile[]): Promise<string> {
  try {
    const { state, warnings } = await replay(files);
    return `${state.appliedZxid.counter}${warnings.length > 0 ? ' with a warning' : ''}`;
  } catch (error) {
    if (!(error instanceof ImportError)) throw error;
    expect(error.code).toBe('DAMAGE');
    return 'refused';
  }
}

function flipped(bytes: Buffer, at: number, bit: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[at]! ^= 1 << bit;
  return copy;
}

function recordsBefore(at: number): number {
  return ENDS.slice(1).filter((end) => end <= at).length;
}

it('reads intact files in chunks of any size', async () => {
  const { digest } = (await replay([snapshot(), log()])).state;
  for (const bytes of [1, 2, 3, 17]) {
    const files = [memoryFile('snapshot', ZXID_ZERO, SNAPSHOT, bytes), memoryFile('log', zxid(1, 1), LOG, bytes)];
    expect((await replay(files)).state.digest).toBe(digest);
  }
});

describe('a snapshot', () => {
  it('with a flipped bit is refused', async () => {
    for (let at = 0; at < SNAPSHOT.length; at++) {
      expect(await outcome(snapshot(flipped(SNAPSHOT, at, at % 8)), log()), `byte ${at}`).toBe('refused');
    }
  });

  it('that is cut off is replaced by an older one, unless only optional trailers are missing', async () => {
    const sealEnds = [SNAPSHOT.length - 21, SNAPSHOT.length - 54];
    for (let at = 0; at < SNAPSHOT.length; at++) {
      const newer = snapshot(SNAPSHOT.subarray(0, at), zxid(1, 1));
      expect(await outcome(snapshot(), newer, log()), `byte ${at}`).toBe(
        sealEnds.includes(at) ? '3' : '3 with a warning',
      );
    }
  });
});

describe('a log', () => {
  it('with a flipped bit is refused, unless no record is affected', async () => {
    for (let at = 0; at < RECORDS_END + 20; at++) {
      const isLength = ENDS.some((end) => at >= end + 8 && at < end + 12);
      for (const bit of isLength ? [0, 1, 2, 3, 4, 5, 6, 7] : [at % 8]) {
        const found = await outcome(snapshot(), log(flipped(LOG, at, bit)));
        const isUnused = at >= 8 && at < HEADER_END;
        if (at < RECORDS_END) expect(found, `byte ${at}, bit ${bit}`).toBe(isUnused ? '3' : 'refused');
        else expect(['refused', '3 with a warning']).toContain(found);
      }
    }
  });

  it('with zeros before its last record is refused', async () => {
    for (let at = HEADER_END; at < ENDS[2]! - 1; at++) {
      expect(await outcome(snapshot(), log(Buffer.from(LOG).fill(0, at, ENDS[2]))), `byte ${at}`).toBe('refused');
    }
  });

  it('that a kill has torn loses only the incomplete record', async () => {
    for (let at = HEADER_END; at < RECORDS_END; at++) {
      // A record starts with four zeros.
      const isTorn = at > ENDS[recordsBefore(at)]! + 4;
      const expected = `${recordsBefore(at)}${isTorn ? ' with a warning' : ''}`;
      expect(await outcome(snapshot(), log(Buffer.from(LOG).fill(0, at))), `byte ${at}`).toBe(expected);
    }
  });

  it('that is cut off within a record is refused, and between records gets a warning', async () => {
    for (let at = 0; at <= RECORDS_END; at++) {
      const isBetween = at === 0 || ENDS.some((end) => at >= end && at <= end + 4);
      const expected = isBetween ? `${recordsBefore(at)} with a warning` : 'refused';
      expect(await outcome(snapshot(), log(LOG.subarray(0, at))), `byte ${at}`).toBe(expected);
    }
  });

  it('that is torn is fine if the next log continues it', async () => {
    const torn = log(Buffer.from(LOG).fill(0, RECORDS_END - 5));
    const next = (counter: number): DataFile =>
      memoryFile('log', zxid(1, counter), encodeLog(numbered(zxid(1, counter), [txn.error()])));
    expect([await outcome(snapshot(), torn, next(3)), await outcome(snapshot(), torn, next(4))]).toEqual([
      '3',
      'refused',
    ]);
  });
});
