import { clockProblem, parseZxidOrTime } from '../base/command-line/parse-zxid-or-time.ts';
import type { Until } from './restore-point.ts';
import { ServerError } from '../base/errors/server-error.ts';
import { zxidFromBigint } from '../base/zxid-codec.ts';

/**
 * Parses `--until` as a time or a zxid. `14:30` is rejected, because it could be a time of day or
 * `epoch:counter`.
 *
 * @throws {@link ServerError} `CONFIGURATION`.
 */
export function parseUntil(given: string | Date | bigint, nowMs: number): Until {
  const refused = (problem: string): ServerError =>
    new ServerError('CONFIGURATION', `--until ${given instanceof Date ? given.toJSON() : String(given)}: ${problem}`);
  const read = parseZxidOrTime(given, nowMs);
  if ('problem' in read) throw refused(read.problem);
  if ('timeMs' in read) return read;
  if (read.mayBeClock) throw refused(clockProblem(read.zxid));
  if (read.zxid === 0n || /^0+:/.test(String(given)))
    throw refused('no write has that zxid: give a time with its zone, or a zxid (0x100000002, or epoch:counter)');
  return { zxid: zxidFromBigint(read.zxid) };
}
