import { FRAME_TRAILER_BYTES } from '../../../log-store/src/base/format.ts';
import { countSectors, trailerAt, type FrameHeader } from '../../../log-store/src/log/frame.ts';
import { classify } from '../starters/recovery.ts';
import { wrongUse } from './check-student-values.ts';

export function verdictOn(bytes: Uint8Array, offset: number, header: FrameHeader): { kind: string; reason: string } {
  const sectors: Uint8Array[] = [];
  countSectors(bytes, offset, offset, header.bodyBytes, (_, from, to) => {
    sectors.push(bytes.subarray(from, to));
    return true;
  });
  const end = trailerAt(offset, header.bodyBytes) + FRAME_TRAILER_BYTES;
  const kind = classify({
    sectors,
    sectorsWrittenEmpty: header.sparseSectors,
    trailer: bytes.subarray(end - FRAME_TRAILER_BYTES, end),
    after: bytes.subarray(end),
  });
  if (!['torn', 'damaged'].includes(kind)) throw wrongUse('classify must return "torn" or "damaged"', kind);
  return { kind, reason: `your code classifies the frame at offset ${offset} as ${kind}` };
}
