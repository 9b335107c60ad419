import { KIND_AS, KIND_KEEPS_QUOTAS, KIND_MASK } from './command-layout.ts';

/**
 * Prefixes an encoded command, which must have a write id, with the name of its authenticated
 * caller.
 *
 * @param caller - Up to CALLER_BYTES_MAX bytes; empty for a client without credentials.
 * @param allocate - Returns the buffer for the result, which need not be zeroed.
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

/** Returns the tag byte of an encoded command, after any prefixes, or 0 if there is no tag. */
export function tagOf(command: Uint8Array): number {
  const at = ((command[0] ?? 0) & KIND_MASK) === KIND_AS ? 2 + (command[1] ?? 0) : 0;
  return command[command[at] === KIND_KEEPS_QUOTAS ? at + 1 : at] ?? 0;
}
