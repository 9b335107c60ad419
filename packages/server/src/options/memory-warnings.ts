import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { Logger } from '../base/logging/logger.ts';
import { cgroupMemoryBytes, readOrEmpty } from './cgroup-memory.ts';
import type { ParsedOptions } from './define-options.ts';
import { leastBuffers, type BufferLimits } from './message-sizes.ts';

const MIB = 1024 * 1024;

/**
 * Memory that a server needs in addition to its data: the Node.js runtime, the change history, and
 * requests and log blocks in flight.
 */
const OWN_BYTES = 200 * MIB;
/**
 * The share of the remaining memory that data may use. The rest is headroom for freed memory that
 * is not yet returned to the OS, and for old values that a snapshot in progress retains.
 */
const DATA_SHARE = 0.7;
/**
 * The least memory that the data must leave. Garbage, the change history and the buffers of a
 * catch-up do not shrink with the data, so below 1 GiB the share above leaves too little for them.
 */
const HEADROOM_BYTES_MIN = 448 * MIB;
const DATA_BYTES_MIN = 16 * MIB;

/** The defaults with 1 GiB of memory or more. They fall evenly to a quarter at 512 MiB. */
const BUFFERS: BufferLimits = {
  historyBytesMax: 64 * MIB,
  pendingBytesMax: 64 * MIB,
  requestBytesInFlightMax: 128 * MIB,
};
/** How much the headroom shrinks if all buffers have a quarter of that size. */
const HEADROOM_SAVED_BYTES_MAX = 64 * MIB;

/** The least memory in which a server with little data withstands constant writes. */
const MEMORY_BYTES_MIN = 512 * MIB;

/** How long the memory limit is cached. The cgroup limit can change while the server runs. */
const CACHE_MS = 10_000;

/**
 * Fills in the limits that depend on the memory at startup. They always suffice for the largest
 * value, because a server stops if it cannot handle the values that its cluster accepts.
 */
export function withBufferLimits(given: ParsedOptions['limits']): ParsedOptions['limits'] & BufferLimits {
  const share = Math.min(1, 0.25 + 0.75 * Math.max(0, memoryBytes() / MEMORY_BYTES_MIN - 1));
  const limits = { ...given, ...leastBuffers(given.valueBytesMax) };
  for (const name of Object.keys(BUFFERS) as (keyof BufferLimits)[])
    limits[name] = given[name] ?? Math.max(limits[name], Math.floor(share * BUFFERS[name]));
  return limits;
}

/**
 * Returns a function that gives `limits.dataBytesMax`. Its default follows the memory available to
 * this process, and gains only what the other limits save.
 *
 * @param isStandalone - An embedded server leaves that saving to its application.
 */
export function dataLimitOf(limits: ParsedOptions['limits'] & BufferLimits, isStandalone: boolean): () => number {
  const limitBytes = cachedMemoryBytes();
  const savedBytes = isStandalone ? Math.floor(Math.max(0, sumOf(BUFFERS) - sumOf(limits)) / 3) : 0;
  const headroomBytes = HEADROOM_BYTES_MIN - Math.min(savedBytes, HEADROOM_SAVED_BYTES_MAX);
  return () => limits.dataBytesMax ?? dataBytesFor(limitBytes(), headroomBytes);
}

/**
 * What a unary write counts towards `limits.requestBytesInFlightMax`. The call also keeps its
 * request, for which only a server with the full default has memory to spare. Counting that copy
 * must not make a valid write too large.
 */
export function unaryWriteBytes(bytes: number, inFlightMax: number): number {
  return inFlightMax < BUFFERS.requestBytesInFlightMax && bytes <= inFlightMax / 4 ? 2 * bytes : bytes;
}

function sumOf(limits: BufferLimits): number {
  return limits.historyBytesMax + limits.pendingBytesMax + limits.requestBytesInFlightMax;
}

/** Returns a function that gives the memory limit of this process, and is cheap to call. */
export function cachedMemoryBytes(): () => number {
  let cached: { readonly atMs: number; readonly bytes: number } | undefined;
  return () => {
    const nowMs = performance.now();
    if (cached === undefined || nowMs - cached.atMs > CACHE_MS) {
      cached = { atMs: nowMs, bytes: memoryBytes() };
    }
    return cached.bytes;
  };
}

/** The resident memory of this process. On Linux without mapped files, which it can reclaim. */
export function anonymousBytes(): number {
  const kib = Number(/^RssAnon:\s*(\d+)/m.exec(readOrEmpty('/proc/self/status'))?.[1]);
  try {
    return kib * 1024 || process.memoryUsage.rss();
  } catch {
    // Both open a file, and connections can have taken every descriptor. The peak needs none.
    return process.resourceUsage().maxRSS * 1024;
  }
}

/** A quiet server runs in far less, so a limit that is too low would show only under load. */
export function warnIfMemoryLow(logger: Logger): void {
  const bytes = memoryBytes();
  if (bytes >= MEMORY_BYTES_MIN) return;
  logger.warn(
    { event: 'memory_low', memoryBytes: bytes, memoryBytesMin: MEMORY_BYTES_MIN },
    `this process has only ${Math.floor(bytes / MIB)} MiB of memory, and may be killed under load or when it restarts with a longer log: give it at least ${MEMORY_BYTES_MIN / MIB} MiB`,
  );
}

/** The memory of the machine, or the cgroup (v1 or v2) limit of this process if that is lower. */
function memoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity, cgroupMemoryBytes());
}

function dataBytesFor(memory: number, headroomBytes: number): number {
  const shareBytes = Math.floor((memory - OWN_BYTES) * DATA_SHARE);
  return Math.max(DATA_BYTES_MIN, Math.min(shareBytes, memory - headroomBytes));
}

/**
 * The memory budget of all clients: 60 % of the heap, of which streams and watches may take two
 * thirds. The rest is always enough for the largest response: see `Owners.bufferedBytesMax`.
 */
export function clientMemory(heapBytes = oldSpaceBytes()): { memoryBytes: number; bufferedBytes: number } {
  const memoryBytes = Math.floor(0.4 * heapBytes);
  return { memoryBytes, bufferedBytes: memoryBytes + Math.max(32 * MIB, Math.floor(memoryBytes / 2)) };
}

/** V8's heap limit includes up to 192 MiB of young generation, where nothing lasting can stay. */
function oldSpaceBytes(): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ');
  const given = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]) * MIB;
  return Math.min(given || Infinity, getHeapStatistics().heap_size_limit);
}
