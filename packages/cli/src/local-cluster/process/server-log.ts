import { open } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { orElse } from '../../base/or-else.ts';
import { unlessAborted } from '../wait-until.ts';

/** One line of a server's log. */
export interface LogLine {
  /** The raw line. */
  readonly text: string;
  /** The pino level: 30 info, 40 warn, 50 error, 60 fatal. Undefined if the line is not JSON. */
  readonly level: number | undefined;
  readonly event: string | undefined;
  readonly message: string | undefined;
  /** All its fields. */
  readonly fields: Readonly<Record<string, unknown>>;
}

/** At most this many bytes are read from the end of a log file. */
const TAIL_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Reads the last `count` lines of a log file, within its last 4 MiB. A missing file has no lines.
 *
 * @param fromByte - Skips the content before this offset, typically an earlier size of the file.
 */
export async function readLogTail(path: string, count: number, fromByte = 0): Promise<LogLine[]> {
  await using file = await open(path, 'r').catch(() => undefined);
  if (!file) return [];
  const { size } = await file.stat();
  const start = Math.max(fromByte, size - TAIL_BYTES_MAX, 0);
  const buffer = Buffer.alloc(Math.max(0, size - start));
  const { bytesRead } = await file.read(buffer, 0, buffer.length, start);
  const lines = buffer
    .toString('utf8', 0, bytesRead)
    .split('\n')
    .slice(start > fromByte ? 1 : 0);
  return lines
    .filter((line) => line !== '')
    .slice(-count)
    .map(parseLogLine);
}

/** Polling interval for new log output. */
const FOLLOW_INTERVAL_MS = 200;

/**
 * Yields the bytes appended to a log file after `fromByte`, like `tail -f`. Returns without
 * throwing when the signal is aborted, unless a file call hangs.
 */
export async function* followLog(
  path: string,
  fromByte: number,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  const file = await unlessAborted(open(path, 'r'), signal);
  try {
    const buffer = Buffer.alloc(64 * 1024);
    for (let position = fromByte; !signal.aborted;) {
      const { bytesRead } = await unlessAborted(file.read(buffer, 0, buffer.length, position), signal);
      position += bytesRead;
      if (bytesRead > 0) yield Uint8Array.from(buffer.subarray(0, bytesRead));
      else await delay(FOLLOW_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
    }
  } finally {
    await unlessAborted(file.close(), signal);
  }
}

/** Parses one log line. If it is not a JSON object, only `text` is set. */
export function parseLogLine(text: string): LogLine {
  const fields = orElse(() => Object(JSON.parse(text)) as Record<string, unknown>, {});
  const { level, event, msg } = fields;
  return {
    text,
    level: typeof level === 'number' ? level : levels.get(level),
    event: typeof event === 'string' ? event : undefined,
    message: typeof msg === 'string' ? msg : undefined,
    fields,
  };
}

const levels: ReadonlyMap<unknown, number> = new Map(
  Object.entries({ trace: 10, debug: 20, info: 30, warn: 40, error: 50, fatal: 60 }),
);
