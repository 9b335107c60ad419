/**
 * Identifies a server within its cluster: a unique integer from 1 to 65,535. Never reuse an id for
 * another data directory. A server is identified by its id, not by its address.
 */
export type ServerId = number;

export const SERVER_ID_MAX = 65_535;
