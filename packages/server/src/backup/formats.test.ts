import { Readable } from 'node:stream';
import { crc32, gzipSync } from 'node:zlib';
import { compareZxid } from '@zkl/consensus';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { decodeBackup, encodeBackup } from './backup-file.ts';
import { FRAME, FrameWriter, openingOf, STANDARD_INPUT, type Frame } from './frames.ts';
import { beginLog, type BackupHead } from './headers.ts';
import { loadBackup } from './load-backup.ts';
import { decodeLog } from './log-file.ts';
import { verifyBackup } from './verify-backup.ts';
import { framesOf, recorded, RECORDED } from '../testing/test-backup-frames.ts';

const [BACKUP, LOG] = [recorded('zklb'), recorded('zklw')];
const logHead = await beginLog(framesOf(LOG));
const readBackup = (bytes: Uint8Array) => decodeBackup(framesOf(bytes));
const readLog = (bytes: Uint8Array) => decodeLog(framesOf(bytes), logHead);

describe('format 1', () => {
  it('restores to the state that it was recorded of', async () => {
    const { head, state } = await readBackup(BACKUP);
    expect(head.snapshotZxid.counter).toBeGreaterThan(0);
    expect(head.snapshotZxid.counter).toBeLessThan(head.zxid.counter);
    expect([state.digest, state.sessionCount]).toEqual(['7572a85523045dfc', 1]);
    const followed = await loadBackup(RECORDED);
    expect(followed.state.digest).toBe('743b7c7f409f1bff');
    expect(followed.state.get('/config')).toMatchObject({ data: new TextEncoder().encode('followed') });
  });

  it.each([
    ['a backup', BACKUP, readBackup],
    ['a log', LOG, readLog],
  ] as const)(
    'refuses %s with a flipped bit in any byte, and names the place',
    { tags: 'slow' },
    async (_, bytes, read) => {
      for (let at = 0; at < bytes.length; at += 1) {
        const flipped = Buffer.from(bytes);
        flipped[at]! ^= 1 << (at % 8);
        const told = await read(flipped).then(() => 'whole', String);
        const [, from, to] = /damaged in bytes (\d+) to (\d+)/.exec(told) ?? [];
        expect(Number(from) <= at && at <= Number(to), `byte ${at}: ${told}`).toBe(true);
      }
    },
  );

  it('refuses a backup that is cut off, or has more behind its end', async () => {
    const cuts = Array.from({ length: BACKUP.length >> 4 }, (_, index) => BACKUP.subarray(0, -16 * index || -1));
    for (const bytes of [...cuts, Buffer.concat([BACKUP, Buffer.alloc(1)])]) {
      await expect(readBackup(bytes)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
    }
  });

  it('says that a backup is truncated wherever it ends', async () => {
    for (let length = 1; length < BACKUP.length; length += length < 32 ? 1 : 13) {
      await expect(readBackup(BACKUP.subarray(0, length)), `${length} bytes`).rejects.toThrow('the file is truncated');
    }
  });

  it('reads a log up to a write that was cut off, or left as zeros', async () => {
    const last = await readLog(LOG);
    expect(await readLog(Buffer.concat([LOG, Buffer.alloc(100)]))).toEqual(last);
    // The last frame is a digest of 24 bytes.
    for (let cut = 1; cut < 200; cut++) {
      expect(compareZxid(await readLog(LOG.subarray(0, -cut)), last) < 0).toBe(cut > 24);
    }
  });

  it.each<[Partial<BackupHead>, RegExp]>([
    [{ digest: '0123456789abcdef' }, /the server had 0123456789abcdef/],
    [{ zxid: { epoch: 9, counter: 9 } }, /does not end at 0x900000009/],
    [{ level: 99, release: '9.0.0' }, /level 99.*upgrade this program to release 9.0.0/],
    [{ level: 99, digest: 'of another form' }, /level 99.*upgrade this program/],
    [{ clusterId: '\u001b[2J' }, /header is malformed/],
    [
      {
        memberList: { zxid: { epoch: 1, counter: 1 }, list: { voters: [[2]], members: [], removed: [], highestId: 2 } },
      },
      /header is malformed/,
    ],
  ])('refuses right checksums around a head with %j', async (wrong, told) => {
    const { head, state } = await readBackup(BACKUP);
    const pieces: Buffer[] = [];
    const content = { head: { ...head, ...wrong }, snapshot: state.snapshot(), blocks: [] };
    for await (const piece of encodeBackup(content)) pieces.push(Buffer.from(piece));
    await expect(readBackup(Buffer.concat(pieces))).rejects.toThrow(told);
  });

  it.each<['backup' | 'log', number, Partial<Frame>, string]>([
    ['backup', FRAME.head, { kind: FRAME.blocks }, 'header is missing'],
    ['backup', FRAME.foot, { kind: FRAME.digest }, 'unexpected type'],
    ['backup', FRAME.foot, { body: Buffer.alloc(32) }, 'SHA-256'],
    ['log', FRAME.blocks, { kind: FRAME.snapshot }, 'unexpected type'],
    ['log', FRAME.blocks, { body: Buffer.alloc(100, 1) }, 'is damaged'],
  ])('refuses a %s with right checksums around a wrong frame of type %i (%#)', async (what, changed, wrong, told) => {
    const [frames, writer] = [framesOf(what === 'log' ? LOG : BACKUP), new FrameWriter()];
    const pieces: Uint8Array[] = [openingOf(what)];
    let frame: Frame | undefined = { kind: FRAME.head, body: await frames.begin(what) };
    for (; frame !== undefined; frame = await frames.next()) {
      const { kind, body } = frame.kind === changed ? { ...frame, ...wrong } : frame;
      pieces.push(...writer.frame(kind, body));
    }
    await expect((what === 'log' ? readLog : readBackup)(Buffer.concat(pieces))).rejects.toThrow(told);
  });

  it('does not take an impossible length or format for a torn write', async () => {
    const header = Buffer.alloc(16, 0xff);
    header.writeUInt32LE(crc32(header.subarray(0, 12)), 12);
    await expect(readLog(Buffer.concat([LOG, header]))).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
    await expect(readLog(Buffer.from('ZKLWx'))).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
  });

  it('reads a backup that arrives in pieces on standard input', async () => {
    const pieces = Readable.from([BACKUP.subarray(0, 5), BACKUP.subarray(5, 700), BACKUP.subarray(700)]);
    const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(pieces as typeof process.stdin);
    onTestFinished(() => stdin.mockRestore());
    expect(await verifyBackup(STANDARD_INPUT)).toMatchObject([{ digest: '7572a85523045dfc' }]);
  });

  it.each([
    ['empty', Buffer.alloc(0)],
    ['compressed', gzipSync(BACKUP)],
    ['decompress it', Buffer.from('28b52ffd00', 'hex')],
    ['do not match the file format', Buffer.from('a text of some length')],
    ['UTF-16', Buffer.from('\ufeffZKLB and so on', 'utf16le')],
    ['log file of "zkl backup follow"', LOG],
    ['format 2, but this release reads format 1: upgrade this program', openingOf('backup', 2)],
  ])('says what another file is: %s', async (told, bytes) => {
    await expect(readBackup(bytes)).rejects.toThrow(told);
  });
});
