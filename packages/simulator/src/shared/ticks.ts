import { UNITS_PER_MS } from '@zkl/testing/virtual-time';

/** The duration of a nominal tick of a server's clock, in milliseconds. */
export const TICK_MS = 25;

/** The same in units of virtual time. */
export const UNITS_PER_TICK = TICK_MS * UNITS_PER_MS;
