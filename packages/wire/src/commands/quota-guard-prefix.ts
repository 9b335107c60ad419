/**
 * The state machine knows no policy, and a server that admits a write cannot know which znodes will
 * have a quota when it is applied. So the server marks the write with the prefix `keepsQuotas`, and
 * the state machine enforces it:
 *
 * - A marked delete fails with NO_AUTH if it would remove a znode that has a quota.
 * - A marked setQuota leaves no quota for the cluster's cleanup to remove. It makes a container
 *   persistent, and fails with BAD_ARGUMENTS for an ephemeral or TTL znode.
 */
import { KIND_AS, KIND_KEEPS_QUOTAS } from './command-layout.ts';

/**
 * Marks an encoded command that has no prefix yet.
 *
 * @param allocate - Returns the buffer for the result, which need not be zeroed.
 */
export function withQuotaMark(
  command: Uint8Array,
  allocate: (bytes: number) => Uint8Array = (bytes) => new Uint8Array(bytes),
): Uint8Array {
  const marked = allocate(1 + command.length);
  marked[0] = KIND_KEEPS_QUOTAS;
  marked.set(command, 1);
  return marked;
}

/** Returns an encoded command without its mark, or the same bytes if it has none. */
export function withoutQuotaMark(command: Uint8Array): Uint8Array {
  const at = command[0] === KIND_AS ? 2 + command[1]! : 0;
  if (command[at] !== KIND_KEEPS_QUOTAS) return command;
  const plain = new Uint8Array(command.length - 1);
  plain.set(command.subarray(0, at));
  plain.set(command.subarray(at + 1), at);
  return plain;
}
