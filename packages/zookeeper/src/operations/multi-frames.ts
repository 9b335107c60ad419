// In a multi or multiRead, each operation and each result has a header. A last header ends them.
import type { JuteReader, JuteWriter } from '../jute.ts';
import { OP } from '../protocol.ts';

/** Reads a header. Returns its operation code, or undefined for the last header. */
export function readMultiHeader(body: JuteReader): number | undefined {
  const op = body.int();
  const isDone = body.bool();
  body.int();
  return isDone ? undefined : op;
}

/** Writes the header of a successful result. */
export function writeMultiHeader(op: number, out: JuteWriter): JuteWriter {
  return out.int(op).bool(false).int(0);
}

/** Writes a result that consists of an error number. */
export function writeMultiError(error: number, out: JuteWriter): void {
  out.int(OP.error).bool(false).int(error).int(error);
}

/** Writes the last header. */
export function writeMultiEnd(out: JuteWriter): void {
  out.int(-1).bool(true).int(-1);
}
