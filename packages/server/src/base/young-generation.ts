/**
 * The flag of Node.js for every process that runs a server. It limits V8's young generation to 32
 * MiB, which Node.js 24 would let grow to 128 MiB. V8 reads it only when it creates the heap, so a
 * server cannot set it for itself. The files in `deploy` repeat it.
 */
export const YOUNG_GENERATION_FLAG = '--max-semi-space-size=16';
