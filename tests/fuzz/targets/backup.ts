import { createHash } from 'node:crypto';
import { ServerError } from '@zkl/server';
import { BackupError } from '@zkl/server/backup';
import * as fc from 'fast-check';
import { decodeBackup } from '../../../packages/server/src/backup/backup-file.ts';
import { FRAME, FrameWriter } from '../../../packages/server/src/backup/frames.ts';
import { beginLog } from '../../../packages/server/src/backup/headers.ts';
import { decodeLog } from '../../../packages/server/src/backup/log-file.ts';
import { framesOf, recorded } from '../../../packages/server/src/testing/test-backup-frames.ts';
import { parseUntil } from '../../../packages/server/src/backup/parse-restore-point.ts';
import { bytesOfText, codeOf, must, textOf, type FuzzTarget } from '../engine/target.ts';

const [BACKUP, LOG] = [recorded('zklb'), recorded('zklw')];

function seal(input: Uint8Array): Uint8Array {
  const bytes = Buffer.from(input);
  const writer = new FrameWriter();
  for (let at = 12; at + 16 <= bytes.length;) {
    const kind = bytes.readUInt32LE(at);
    const body = bytes.subarray(at + 16, at + 16 + bytes.readUInt32LE(at + 4));
    if (kind === FRAME.foot) createHash('sha256').update(bytes.subarray(0, at)).digest().copy(body);
    bytes.set(writer.frame(kind, body)[0]!, at);
    at += 16 + body.length;
  }
  return new Uint8Array(bytes);
}

function target(name: string, file: string, valid: Buffer, read: (input: Uint8Array) => Promise<void>): FuzzTarget {
  return {
    name,
    covers: ['frames', 'headers', 'records', file].map((one) => `packages/server/src/backup/${one}.ts`),
    valid: fc.constant(new Uint8Array(valid)),
    seal,
    runs: 300,
    run: (input) =>
      read(input).then(
        () => 'ok',
        (error: unknown) => codeOf(error, BackupError),
      ),
  };
}

const NOW_MS = Date.UTC(2026, 5, 1);

const until: FuzzTarget = {
  name: 'restore-until',
  covers: [
    'packages/server/src/backup/parse-restore-point.ts',
    'packages/server/src/base/command-line/parse-zxid-or-time.ts',
    'packages/server/src/base/command-line/parse-time.ts',
  ],
  valid: fc
    .constantFrom(
      '2026-03-14T09:30:00Z',
      '2026-02-28 23:59+01:00',
      '0x100000002 (1:2)',
      '31:700',
      '10m ago',
      'Sat Mar 14 09:30:00 UTC 2026',
    )
    .map(bytesOfText),
  run: (input) => {
    try {
      const read = parseUntil(textOf(input), NOW_MS);
      if ('timeMs' in read) must(read.timeMs >= 0 && read.timeMs <= NOW_MS, 'a time that no log can have');
      else must(Math.max(read.zxid.epoch, read.zxid.counter) < 2 ** 32, 'a zxid that no log can have');
      return 'ok';
    } catch (error) {
      return codeOf(error, ServerError);
    }
  },
};

export const backupTargets: readonly FuzzTarget[] = [
  until,
  target('backup-file', 'backup-file', BACKUP, async (input) => {
    const { state } = await decodeBackup(framesOf(input));
    must(BACKUP.includes(`"digest":"${state.digest}"`), 'a state was restored that was never saved');
  }),
  target('followed-log', 'log-file', LOG, async (input) => {
    const records: Uint8Array[] = [];
    await decodeLog(framesOf(input), await beginLog(framesOf(LOG)), {
      onBlock: ({ record }) => records.push(record!) > 0,
    });
    for (const record of records) must(LOG.includes(Buffer.from(record)), 'a block was read that was never written');
  }),
];
