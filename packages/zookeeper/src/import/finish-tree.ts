// Turns ZooKeeper's final tree into a valid state of zkl. Limits are checked only here, because a
// znode that the log deletes later does not matter.
import type { ImportedLifetime } from '@zkl/state-machine';
import {
  ACL_BYTES_MAX,
  ACL_ENTRIES_MAX,
  encodeAcl,
  isValidAclEntry,
  LEVEL_OF_LONG_PATHS,
  PATH_BYTES_MAX,
  PathScanner,
  SESSION_TIMEOUT_MS_MAX,
  SHORT_PATH_BYTES_MAX,
  VALUE_BYTES_LIMIT_MAX,
  type Acl,
  type Zxid,
} from '@zkl/wire';
import { keyOf, MISSING_ACL, type DataTree } from './data-tree.ts';
import { hex, ImportError, USE_OTHER_FILES } from './import-error.ts';
import { secretHashOf, specialLifetime } from './ephemeral-owner.ts';
import { isBelowSystemZnode } from './tree-digest.ts';

const EXAMPLES_MAX = 3;
const EXAMPLE_CHARS_MAX = 200;
const QUOTA_LIMITS = /^\/zookeeper\/quota(\/.*)\/zookeeper_limits$/s;
const BUILT_IN = /^\/zookeeper\/(?:config|quota(?:\/.*)?)$/s;

/** Counts the znodes that have some property, and keeps a few of their paths for a message. */
class Findings {
  count = 0;
  readonly #examples: string[] = [];

  add(path: Uint8Array, length = path.length): void {
    if (++this.count > EXAMPLES_MAX) return;
    const text = textOf(path, length) || '/';
    this.#examples.push(
      JSON.stringify(text.length > EXAMPLE_CHARS_MAX ? `${text.slice(0, EXAMPLE_CHARS_MAX)}…` : text),
    );
  }

  /** Returns no line if nothing was found. */
  describe(line: (paths: string) => string): string[] {
    const more = this.count > EXAMPLES_MAX ? ` and ${this.count - EXAMPLES_MAX} more` : '';
    return this.count === 0 ? [] : [line(this.#examples.join(', ') + more)];
  }
}

/**
 * Completes `tree.state` at the last transaction, and returns warnings about what is left out.
 *
 * @throws ImportError if zkl cannot store a znode.
 */
export function finishTree(tree: DataTree, zxid: Zxid, timeMs: number): string[] {
  const orphans = dropOrphans(tree, zxid);
  const { warnings, hasLongPath } = checkZnodes(tree);
  tree.removeSystemZnodes();
  tree.builder.finish({
    zxid,
    level: hasLongPath ? LEVEL_OF_LONG_PATHS : undefined,
    // The last write may come from a clock that was ahead.
    timeMs: Math.min(timeMs, Date.now()),
    sessions: Array.from(tree.sessions.values(), ({ id, timeoutMs }) => ({
      id,
      // An odd timeout would mark the session as opened by a named caller.
      timeoutMs: Math.max(2, Math.min(timeoutMs + (timeoutMs & 1), SESSION_TIMEOUT_MS_MAX)),
      secretHash: secretHashOf(id),
    })),
    aclOf: (node) => tree.aclOf(node),
    lifetimeOf: (node) => lifetimeOf(tree, node),
  });
  return [...orphans, ...warnings];
}

function lifetimeOf({ owners, sessions }: DataTree, node: number): ImportedLifetime | undefined {
  const owner = owners.get(node);
  if (owner === undefined) return undefined;
  return sessions.has(keyOf(owner)) ? { kind: 'ephemeral', owner } : specialLifetime(owner);
}

/** Deletes ephemeral znodes that have no session, and sessions that zkl cannot store. */
function dropOrphans(tree: DataTree, zxid: Zxid): string[] {
  const warnings: string[] = [];
  for (const { id } of tree.sessions.values()) {
    // One in 65,536 starts of a ZooKeeper server assigns an id whose lower half is 0.
    if (id.epoch !== 0 && id.counter !== 0) continue;
    tree.closeSession(id, zxid);
    warnings.push(`Session ${hex(id)} and its ephemeral znodes were left out, because zkl cannot store its id.`);
  }
  let orphans = 0;
  for (const [node, owner] of tree.owners) {
    if (lifetimeOf(tree, node) === undefined) orphans += tree.closeSession(owner, zxid);
  }
  if (orphans > 0) warnings.push(`Ephemeral znodes whose session had ended were left out: ${orphans}.`);
  return warnings;
}

function checkZnodes(tree: DataTree): { readonly warnings: string[]; readonly hasLongPath: boolean } {
  const { builder } = tree;
  const { valueBytesMax } = tree.state.rules.limits;
  const scanner = new PathScanner(0, PATH_BYTES_MAX);
  const [quotas, system, paths, values, damaged] = Array.from({ length: 5 }, () => new Findings()) as FiveFindings;
  const ofAcls = { tooLarge: new Findings(), unmatched: new Findings(), missing: damaged, valid: undefined };
  const verdicts = new Map<Acl, keyof typeof ofAcls>();
  let largestBytes = 0;
  let hasLongPath = false;
  builder.forEach((node, path, length) => {
    if (isBelowSystemZnode(path, length)) {
      const text = textOf(path, length);
      const limited = QUOTA_LIMITS.exec(text)?.[1];
      if (limited !== undefined) quotas.add(Buffer.from(limited));
      else if (!BUILT_IN.test(text)) system.add(path, length);
      return;
    }
    if (node !== builder.root && !scanner.scan(path, 0, length, false)) paths.add(path, length);
    hasLongPath ||= length > SHORT_PATH_BYTES_MAX;
    const dataBytes = builder.dataLength(node);
    if (dataBytes > valueBytesMax) values.add(path, length);
    largestBytes = Math.max(largestBytes, dataBytes);
    if (builder.childCount(node) > 0 && lifetimeOf(tree, node)?.kind === 'ephemeral') damaged.add(path, length);
    const acl = tree.aclOf(node);
    if (acl === undefined) return;
    ofAcls[verdicts.getOrInsertComputed(acl, judgeAcl)]?.add(path, length);
  });

  const [damage] = damaged.describe(
    (list) => `these znodes lack their ACL, or are ephemeral and have children: ${list}`,
  );
  if (damage !== undefined) throw new ImportError('DAMAGE', `${damage}. ${USE_OTHER_FILES}`);
  const refusals = [
    ...values.describe(
      (list) =>
        `these znodes have more than ${valueBytesMax} bytes of data: ${list}. ` +
        (largestBytes <= VALUE_BYTES_LIMIT_MAX
          ? `Set limits.valueBytesMax to ${largestBytes} or more on every server`
          : `zkl allows at most ${VALUE_BYTES_LIMIT_MAX} bytes: shrink or delete them in ZooKeeper`),
    ),
    ...paths.describe(
      (list) =>
        `these paths have more than ${PATH_BYTES_MAX} bytes, or characters that are not allowed: ${list}. ` +
        'Delete these znodes in ZooKeeper',
    ),
    ...ofAcls.tooLarge.describe(
      (list) =>
        `the ACLs of these znodes have more than ${ACL_ENTRIES_MAX} entries or ${ACL_BYTES_MAX} bytes: ${list}. ` +
        'Shorten them in ZooKeeper',
    ),
  ];
  if (refusals.length > 0) throw new ImportError('CONFIGURATION', refusals.join('\n'));
  const warnings = [
    ...quotas.describe((list) => `The quotas of these znodes were left out: ${list}. Set them with "zkl quota set".`),
    ...system.describe((list) => `These znodes were left out, because /zookeeper is read-only in zkl: ${list}.`),
    ...ofAcls.unmatched.describe(
      (list) =>
        `The ACLs of these znodes have entries that match no client of zkl, such as sasl users: ${list}. ` +
        'Replace them with setAcl, as a caller with the right admin at /.',
    ),
  ];
  return { warnings, hasLongPath };
}

type FiveFindings = [Findings, Findings, Findings, Findings, Findings];

function judgeAcl(acl: Acl): 'tooLarge' | 'unmatched' | 'missing' | 'valid' {
  if (acl === MISSING_ACL) return 'missing';
  if (acl.length > ACL_ENTRIES_MAX || encodeAcl(acl).length > ACL_BYTES_MAX) return 'tooLarge';
  return acl.every(isValidAclEntry) ? 'valid' : 'unmatched';
}

function textOf(path: Uint8Array, length: number): string {
  return Buffer.from(path.subarray(0, length)).toString();
}
