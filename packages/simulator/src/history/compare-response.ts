import { perform, type Outcome } from './perform-write.ts';
import {
  isWrite,
  type Call,
  type ChildEntry,
  type ChildrenItem,
  type ReadCall,
  type ReadItem,
  type Seen,
  type SnapshotNode,
  type StepResult,
  type Value,
  type WriteCall,
} from './record.ts';
import { byBytes, childPath, REGISTER, type ModelNode, type TreeModel } from './tree-model.ts';

/** What to compare in a response besides values and versions. */
export interface AnswerOptions {
  /** Whether to compare zxids. The linearizability search does not trust them, and omits them. */
  readonly withZxids: boolean;
}

/**
 * Performs a call on the model, and compares the recorded response with the model's. Returns
 * undefined if they match, and otherwise describes the model's. The call takes effect either way.
 */
export function performAndCompare(model: TreeModel, call: Call, options: AnswerOptions): string | undefined {
  if (!isWrite(call)) return compareRead(model, call, options);
  const outcome = perform(model, call, options.withZxids ? call.zxid : undefined);
  return call.end === undefined ? undefined : compareWrite(call, outcome);
}

/**
 * Performs a write that got no response, but whose effect another client saw. It must therefore
 * succeed, and create the name that was seen.
 */
export function performSeen(model: TreeModel, call: WriteCall): string | undefined {
  const outcome = perform(model, call, call.zxid);
  if (outcome.kind === 'failed') return `it is refused: ${outcome.code}`;
  if (outcome.kind === 'transaction' && !outcome.committed) return 'it is rolled back';
  return call.kind === 'create' && outcome.kind === 'created' ? differ(call.name, outcome.name, 'name') : undefined;
}

/** Compares the stat that a client saw for a znode or the register with the model. */
export function compareShown(model: TreeModel, path: string, seen: Seen): string | undefined {
  const node = model.get(path);
  return node === undefined ? 'no node' : compareNode(seen, undefined, node, { withZxids: true });
}

/** Compares a watch's snapshot of its scope with the model, for the paths in `keys`. */
export function compareSnapshot(
  model: TreeModel,
  keys: ReadonlySet<string>,
  isInScope: (path: string) => boolean,
  nodes: readonly SnapshotNode[],
): string | undefined {
  const reported = new Map(nodes.filter(({ path }) => keys.has(path)).map((node) => [node.path, node]));
  for (const key of keys) {
    if (!key.startsWith('/') || !isInScope(key)) continue;
    const [own, seen] = [model.get(key), reported.get(key)];
    // A znode that no call creates is assumed to have existed before the history.
    if (own === undefined && seen !== undefined && !model.isParent(key)) return `no node ${key}`;
    if (own !== undefined && seen === undefined) return `${key}: ${shown(own)}`;
    const problem = seen === undefined ? undefined : compareNode(seen, seen.value, own, { withZxids: true });
    if (problem !== undefined) return `${key}: ${problem}`;
  }
  return undefined;
}

function compareWrite(call: WriteCall, outcome: Outcome): string | undefined {
  const refusal = refusalOf(outcome, call);
  if (call.refused !== refusal) return refusal === undefined ? 'it is not refused' : `it is refused: ${refusal}`;
  if (refusal !== undefined) return undefined;
  switch (outcome.kind) {
    case 'transaction':
      return call.kind === 'transaction' ? compareTransaction(call, outcome) : 'a transaction';
    case 'created':
      return call.kind === 'create' ? compareCreated(call, outcome) : undefined;
    case 'set':
    case 'registerWritten':
      return differ('version' in call ? call.version : undefined, outcome.version, 'version');
    case 'deleted':
      return differ('deleted' in call ? call.deleted : undefined, outcome.deleted, 'count of deleted nodes');
    case 'guessed':
      if (call.kind !== 'registerGuess') return undefined;
      return differ(call.matched, outcome.matched, 'match') ?? differ(call.version, outcome.version, 'version');
    default:
      return undefined;
  }
}

/** The error code of a write. A failed transaction may be recorded with its failing step's code. */
function refusalOf(outcome: Outcome, call: WriteCall): string | undefined {
  if (outcome.kind === 'failed') return outcome.code;
  if (outcome.kind !== 'transaction' || call.refused === undefined) return undefined;
  const failed = outcome.results.find((result) => result.kind === 'failed');
  return failed?.kind === 'failed' ? failed.code : undefined;
}

function compareTransaction(
  call: WriteCall & { kind: 'transaction' },
  outcome: Outcome & { kind: 'transaction' },
): string | undefined {
  const wrong =
    differ(call.branch, outcome.branch, 'branch') ?? differ(call.committed, outcome.committed, 'being committed');
  if (wrong !== undefined) return wrong;
  const { results } = call;
  if (results === undefined) return undefined;
  if (results.length !== outcome.results.length) return `${outcome.results.length} results`;
  for (const [index, reported] of results.entries()) {
    const problem = compareStep(reported, outcome.results[index]!);
    if (problem !== undefined) return `at step ${index + 1}: ${problem}`;
  }
  return undefined;
}

function compareStep(reported: StepResult, own: StepResult): string | undefined {
  if (reported.kind !== own.kind) return own.kind === 'failed' ? `failed: ${own.code}` : own.kind;
  switch (own.kind) {
    case 'created':
      return compareCreated(reported as typeof own, own);
    case 'set':
      return differ((reported as typeof own).version, own.version, 'version');
    case 'deleted':
      return differ((reported as typeof own).deleted, own.deleted, 'count of deleted nodes');
    case 'got':
      return (
        differ((reported as typeof own).value, own.value, 'value') ??
        differ((reported as typeof own).version, own.version, 'version')
      );
    case 'existed':
      return (reported as typeof own).version === own.version ? undefined : `version ${own.version}`;
    case 'failed':
      return differ((reported as typeof own).code, own.code, 'code');
    case 'ok':
      return undefined;
  }
}

function compareCreated(
  reported: { readonly name?: string | undefined; readonly existed?: boolean | undefined },
  own: StepResult & { kind: 'created' },
): string | undefined {
  return differ(reported.name, own.name, 'name') ?? differ(reported.existed ?? false, own.existed, 'having existed');
}

/** Describes a mismatch. A field that the response or the model lacks is not compared. */
function differ<T>(reported: T | undefined, own: T | undefined, what: string): string | undefined {
  if (reported === undefined || own === undefined || reported === own) return undefined;
  return `${what} ${JSON.stringify(own)}`;
}

function compareRead(model: TreeModel, call: ReadCall, options: AnswerOptions): string | undefined {
  switch (call.kind) {
    case 'sync':
      return undefined;
    case 'registerRead': {
      const register = model.get(REGISTER);
      if (register?.value !== call.value) return `value ${JSON.stringify(register?.value)}`;
      return differ(call.version, register?.version ?? 0, 'version');
    }
    case 'multiRead':
      for (const [index, item] of call.reads.entries()) {
        const problem = compareItem(model, item, options);
        if (problem !== undefined) return `at read ${index + 1}: ${problem}`;
      }
      return undefined;
    default:
      return compareItem(model, call, options);
  }
}

function compareItem(model: TreeModel, item: ReadItem, options: AnswerOptions): string | undefined {
  const node = model.get(item.path);
  switch (item.kind) {
    case 'get':
      if ((item.value === undefined) !== (node === undefined)) return node === undefined ? 'no node' : shown(node);
      return compareNode(item, item.value, node, options);
    case 'exists':
      if ((item.version === undefined) !== (node === undefined)) return node === undefined ? 'no node' : shown(node);
      return compareNode(item, undefined, node, options);
    case 'count': {
      // If no call creates the znode, the model cannot know whether it existed.
      if (item.count === undefined) return node === undefined ? undefined : shown(node);
      if (!model.isParent(item.path)) return 'no node';
      return differ(item.count, model.below(item.path).length, 'count');
    }
    case 'children':
      return compareChildren(model, item, options);
  }
}

function compareNode(
  seen: Seen,
  value: Value | undefined,
  node: ModelNode | undefined,
  { withZxids }: AnswerOptions,
): string | undefined {
  if (node === undefined) return undefined;
  const isOther =
    differ(value, node.value, 'value') ??
    differ(seen.version, node.version, 'version') ??
    (withZxids && (isElsewhere(seen.czxid, node.czxid) || isElsewhere(seen.mzxid, node.mzxid)) ? 'place' : undefined);
  return isOther === undefined ? undefined : shown(node);
}

/**
 * Whether a stat shows a different zxid than the model. An unknown zxid in the model differs too.
 */
function isElsewhere(seen: number | undefined, own: number | undefined): boolean {
  return seen !== undefined && seen !== own;
}

function compareChildren(model: TreeModel, item: ChildrenItem, options: AnswerOptions): string | undefined {
  const { path, entries, startAfter = '', more = false } = item;
  if (entries === undefined) return model.get(path) === undefined ? undefined : 'a node';
  if (!model.isParent(path)) return 'no node';
  const names = model.childNames(path).filter((name) => startAfter === '' || byBytes(name, startAfter) > 0);
  const own = more ? names.slice(0, entries.length) : names;
  if (own.length !== entries.length) return `${own.length} children`;
  for (const [index, reported] of entries.entries()) {
    const entry: ChildEntry = typeof reported === 'string' ? { name: reported } : reported;
    if (entry.name !== own[index]) return `child ${own[index]} in place of ${entry.name}`;
    const problem = compareNode(entry, entry.value, model.get(childPath(path, entry.name)), options);
    if (problem !== undefined) return `${entry.name}: ${problem}`;
  }
  return undefined;
}

function shown({ value, version, czxid, mzxid }: ModelNode): string {
  return JSON.stringify({ value, version, czxid, mzxid });
}
