/** Internal: what the simulator shares with `simulate`. Any release may change it. */
export { EventQueue, UNITS_PER_MS } from './event-queue.ts';
export { Random } from './random.ts';
export { installGlobals } from './virtual-globals.ts';
export { Machine, VirtualProcess } from './virtual-process.ts';
