import { KIND_AS, KIND_MASK } from './command-reader.js';

/**
 * Puts the name of its caller before a command that has a write id.
 *
 * @param caller - Up to CALLER_BYTES_MAX bytes; empty for a client without credentials.
 * @param allocate - Gives the room, which need not be cleared.
 */
export function asCaller(
  caller: Uint8Array,
  command: Uint8Array,
  allocate: (bytes: number) => Uint8Array = (bytes) => new Uint8Array(bytes),
): Uint8Array {
  const named = allocate(2 + caller.length + command.length);
  named[0] = KIND_AS;
  named[1] = caller.length;
  named.set(caller, 2);
  named.set(command, 2 + caller.length);
  return named;
}

/** The tag of a command, behind the name of its caller if it has one; 0 when there is none. */
export function tagOf(command: Uint8Array): number {
  const first = command[0] ?? 0;
  return (first & KIND_MASK) === KIND_AS ? (command[2 + (command[1] ?? 0)] ?? 0) : first;
}
