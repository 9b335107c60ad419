import { ERROR_CODES } from '@zkl/wire';
import type { ErrorVariant } from '../../base/api/zkl-error.ts';

/** The text of a server's refusal: one sentence on what happened, and one on what to do. */
export interface RefusalText {
  readonly message: string;
  readonly hint: string | undefined;
  readonly variant?: ErrorVariant;
}

/**
 * Texts that name the znode, for the errors that applications meet routinely. Other codes use the
 * hints of `ERROR_CODES`.
 */
const TEXTS: Readonly<Record<string, (path: string) => readonly [message: string, hint: string]>> = {
  NO_NODE: (path) => [`There is no znode ${path}`, 'Create it first'],
  NODE_EXISTS: (path) => [`The znode ${path} already exists`, 'Set its data, or choose another name'],
  BAD_VERSION: (path) => [
    `${path} does not have the expected version`,
    'Read it again, then retry with the current version',
  ],
  NOT_EMPTY: (path) => [`${path} has children`, 'Delete them first, or use deleteRecursive'],
  NO_CHILDREN_FOR_EPHEMERALS: (path) => [
    `An ancestor of ${path} is ephemeral, and cannot have children`,
    'Choose another parent',
  ],
  QUOTA_EXCEEDED: (path) => [
    `The write would exceed a quota on ${path} or an ancestor`,
    'Delete znodes or data, or raise the quota',
  ],
  VALUE_TOO_LARGE: (path) => [
    `The value for ${path} is larger than the servers' limit`,
    'Store large values elsewhere, and keep only a reference in the znode',
  ],
  NO_AUTH: (path) => [`The caller has no grant for this operation on ${path}`, "List the caller's grants with whoami"],
};

/** What is known about a refusal, apart from its code and path. */
interface RefusalContext {
  /** The server's own message; empty if it sent only the code. */
  readonly told: string;
  readonly hint?: string | undefined;
  /** The kind of the write at `path`, followed by ` step` if it is part of a transaction. */
  readonly command?: string | undefined;
  readonly address: string;
  /** The chroot. */
  readonly root?: string | undefined;
}

/** Chooses the message and the hint for a refusal. */
export function refusalText(
  code: string,
  path: string | undefined,
  { told, hint, command, address, root = '' }: RefusalContext,
): RefusalText {
  const usual = Object.hasOwn(ERROR_CODES, code) ? ERROR_CODES[code as keyof typeof ERROR_CODES].hint : hint;
  // Ignore a server message that only repeats the generic hint.
  const own = told === '' || told === usual || told === `${code}: ${usual}` ? undefined : told;
  if (command === 'putWithTtl' && code === 'UNIMPLEMENTED')
    return {
      message: 'A put with a TTL needs feature level 8, which the cluster has not reached',
      hint: 'Once all servers run release 0.14 or later and are up, run "zkl level --now"',
    };
  if (command === 'putWithTtl' && code === 'NODE_EXISTS')
    return {
      message: `The znode ${path} has another TTL, or none`,
      hint: "A znode's kind and TTL are fixed. To update its value, use set. For another TTL, delete it first, or choose another path",
      variant: 'ttl',
    };
  if (command === 'put' && code === 'NODE_EXISTS')
    return {
      message: `The znode ${path} is ephemeral or has a TTL, so the value would vanish with it`,
      hint: 'To update it, use set, or put with its TTL. To replace it by a persistent znode, delete it first',
      variant: 'ttl',
    };
  if (command === 'put' || command === 'putWithTtl' || command === 'createWithParents') {
    if (code === 'NO_NODE')
      return {
        message: `An ancestor of ${path} is missing, outside the caller's grant`,
        hint: 'Have an admin create it',
        variant: 'grant',
      };
    if (code === 'TOO_MANY_NODES')
      return {
        message: `${path} has missing parents and over 64 components`,
        hint: 'Create them one by one',
        variant: 'depth',
      };
  }
  if (command === 'setQuota' && code === 'BAD_ARGUMENTS' && own === undefined)
    return { message: `${path} cannot have a quota`, hint: 'If it is ephemeral or has a TTL, use its parent' };
  const text = path !== undefined && Object.hasOwn(TEXTS, code) ? TEXTS[code]?.(path) : undefined;
  if (text === undefined || path === undefined) {
    // A server's own message includes advice, which the generic hint could contradict.
    return own === undefined
      ? { message: `${code === 'TLS_FAILED' ? 'TLS failed with' : 'Refused by'} ${address}`, hint: hint ?? usual }
      : { message: own, hint: undefined };
  }
  const [message, advice] = text;
  if (code === 'NO_AUTH' && command?.startsWith('delete'))
    return {
      message: own ?? message,
      hint: `${advice}. A znode with a quota needs admin: delete its children instead`,
      variant: 'default',
    };
  const isRoot = path === '/' && root !== '';
  if (code !== 'NO_NODE' || !(isRoot || command?.startsWith('create')))
    return { message: own ?? message, hint: advice, variant: 'default' };
  const parent = path.slice(0, path.replace(/\/$/, '').lastIndexOf('/')) || '/';
  const missing =
    parent === '/' && root !== '' ? `${root}, the root of this client` : `${parent}, the parent of ${path}`;
  return {
    message: `There is no znode ${missing}`,
    hint: command === 'create' ? `${advice}, or pass parents: true` : advice,
    variant: command === 'create' ? 'parent' : 'default',
  };
}
