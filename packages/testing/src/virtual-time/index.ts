/** Internal: what the simulator shares with `simulate`. Any release may change it. */
export { EventQueue, UNITS_PER_MS } from './event-queue.js';
export { Random } from './random.js';
export { installGlobals } from './virtual-globals.js';
export { Machine, VirtualProcess } from './virtual-process.js';
