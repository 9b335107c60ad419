import { availableParallelism } from 'node:os';

/**
 * The flags of Node.js for every process that runs a server. They are read only at startup, so a
 * server cannot set them for itself. The files in `deploy` repeat them.
 */
export const SERVER_NODE_FLAGS: readonly string[] = [
  // SIGUSR1 would open the debugger if it came before the program has installed its listener.
  '--disable-sigusr1',
  // Limits V8's young generation to 32 MiB, which Node.js would let grow to 128 MiB.
  '--max-semi-space-size=16',
  // Gives V8 one background thread fewer than there are cores. On a small machine, the default of
  // four keeps the event loop waiting while they compile or collect garbage. A large machine keeps
  // the default, because Node.js hangs at startup if the pool exceeds a limit on threads.
  ...(availableParallelism() <= 4 ? ['--v8-pool-size=0'] : []),
];
