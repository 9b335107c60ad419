/** Exercise 8: real frames, torn or damaged, and read by the real scan of a segment. */
import { BlockMaker, pattern } from '@zkl/consensus/testing';
import {
  FRAME_HEADER_BYTES,
  FRAME_TRAILER_BYTES,
  SECTOR_BYTES,
  SEGMENT_HEADER_BYTES,
} from '../../../log-store/src/base/format.ts';
import { encodeFrame, frameBytes, nextFrameAt } from '../../../log-store/src/log/frame.ts';
import { recordOf } from '../../../log-store/src/log/record.ts';
import { scanSegment } from '../../../log-store/src/log/segment-scan.ts';
import { Random } from '../../../testing/src/virtual-time/random.ts';
import { range } from './notation.ts';
import { scenes, type Scene, type Stage } from './scenes-and-random-runs.ts';

const SEGMENT = { sequence: 1, saltLow: 1, saltHigh: 2 };
const FILE_BYTES = 8_192;

interface Value {
  readonly text: string;
  readonly bytes: Uint8Array;
}

/** Changes the file. `bytes` begins at the frame, which begins a sector and ends before `end`. */
interface Fault {
  readonly text: string;
  readonly apply: (bytes: Uint8Array, end: number) => unknown;
}

const nonZero = (length: number): Uint8Array => pattern(length, 1).map((byte) => byte | 3);

/** The long values fill sectors 1 to 4 of their frame. */
const FULL: Value = { text: 'a value without zeros', bytes: nonZero(2_600) };
const SPARSE: Value = { text: 'a value that fills sector 2 with zeros', bytes: nonZero(2_600).fill(0, 800, 1_500) };
const THIN: Value = {
  text: 'a value with only a few non-zero bytes in each sector',
  bytes: nonZero(2_600).map((byte, at) => (at % 256 === 0 ? byte : 0)),
};
const SHORT: Value = { text: 'a value shorter than a sector', bytes: nonZero(100) };
const LONG_VALUES = [FULL, SPARSE, THIN];
const VALUES = [...LONG_VALUES, SHORT];

const stopsAt = (at: number): Fault => ({
  text: `it is zeros from byte ${at} on`,
  apply: (bytes, end) => bytes.fill(0, at, end),
});
const flips = (at: number): Fault => ({ text: `a bit has flipped in byte ${at}`, apply: (bytes) => (bytes[at]! ^= 1) });
const loses = (sector: number): Fault => ({
  text: `its sector ${sector} is zeros`,
  apply: (bytes) => bytes.fill(0, sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES),
});
const LACKS_LAST_BYTE: Fault = { text: 'its last byte was never written', apply: (bytes, end) => (bytes[end - 1] = 0) };
const FLIPS_TRAILER: Fault = {
  text: 'a bit has flipped in its trailer',
  apply: (bytes, end) => (bytes[end - FRAME_TRAILER_BYTES]! ^= 1),
};
const LATER_WRITE: Fault = {
  text: 'a later frame follows',
  apply: (bytes, end) => writeFrame(bytes, nextFrameAt(0, end - FRAME_HEADER_BYTES - FRAME_TRAILER_BYTES), SHORT),
};
const LATER_SECTOR: Fault = {
  text: 'one distant sector of a later write has reached the disk',
  apply: (bytes) => bytes.set(nonZero(SECTOR_BYTES), 11 * SECTOR_BYTES),
};

const WHY = {
  torn: 'this write never finished, so it was never acknowledged. If all servers call that damage, none may vote',
  damaged: 'this write did finish, so it may be committed. A server that drops it and still votes can lose it',
};

export function gradeRecovery(seeds: number): Stage[] {
  return [
    scenes('a flipped bit is damage', [
      ...VALUES.map((value) => scan('damaged', value, flips(150))),
      scan('damaged', SPARSE, flips(2 * SECTOR_BYTES + 100)),
      scan('damaged', FULL, flips(150), FLIPS_TRAILER),
    ]),
    scenes('a write that stops early is torn', [
      ...VALUES.map((value) => scan('torn', value, stopsAt(150))),
      ...LONG_VALUES.map((value) => scan('torn', value, stopsAt(2_600))),
      scan('torn', FULL, flips(150), LACKS_LAST_BYTE),
    ]),
    scenes('a disk may write sectors in any order', [
      ...LONG_VALUES.flatMap((value) => [1, 3, 4].map((sector) => scan('torn', value, loses(sector)))),
      ...LONG_VALUES.map((value) => scan('torn', value, loses(1), loses(4))),
    ]),
    scenes(
      'only the last write can be torn',
      [LATER_WRITE, LATER_SECTOR].flatMap((later) =>
        [loses(3), stopsAt(2_000), flips(150)].map((fault) => scan('damaged', FULL, fault, later)),
      ),
    ),
    scenes(`it classifies ${seeds} random faults`, range(1, seeds).map(randomFault)),
  ];
}

function randomFault(seed: number): Scene {
  const random = new Random(seed);
  const value = random.pick(LONG_VALUES);
  const at = random.between(FRAME_HEADER_BYTES, value.bytes.length);
  if (random.chance(0.3)) return scan('damaged', value, flips(at));
  const fault = random.pick([stopsAt(at), loses(random.pick([1, 3, 4]))]);
  return random.chance(0.3) ? scan('damaged', value, fault, LATER_WRITE) : scan('torn', value, fault);
}

function scan(right: keyof typeof WHY, value: Value, ...faults: Fault[]): Scene {
  const run = (): string => {
    const file = new Uint8Array(FILE_BYTES);
    const frames = file.subarray(SEGMENT_HEADER_BYTES);
    const end = writeFrame(frames, 0, value);
    for (const fault of faults) fault.apply(frames, end);
    return scanSegment(file, SEGMENT, () => undefined).tail.kind;
  };
  return {
    given: `a frame has ${value.text}. Now ${faults.map(({ text }) => text).join(', and ')}`,
    right,
    why: WHY[right],
    run,
  };
}

/** Returns where the frame ends. */
function writeFrame(frames: Uint8Array, at: number, value: Value): number {
  const record = recordOf({ ...new BlockMaker().next(), payload: value.bytes });
  const end = at + frameBytes(record.length);
  encodeFrame(frames.subarray(at, end), SEGMENT, SEGMENT_HEADER_BYTES + at, [record], undefined);
  return end;
}
