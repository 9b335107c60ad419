import { aclBytes, type ZnodeStateMachine } from '@zkl/state-machine';
import { isValidPath, type Command, type TransactionOperation } from '@zkl/wire';
import { ancestorsOf, isOutside, sequenceScope, subtreeScopes } from './pending-write-scopes.ts';

/** The state machine reads needed to estimate how much data a write adds. */
export type GrowthState = Pick<ZnodeStateMachine, 'exists' | 'isImplicitContainer' | 'register'>;

/** What a znode takes beside its name and data: 150 bytes, and its record's header and padding. */
const ZNODE_BYTES = 164;

type Step = Exclude<Command, { kind: 'transaction' }> | TransactionOperation;

const STEPS_THAT_KEEP_ZNODES: ReadonlySet<Step['kind']> = new Set(['set', 'check', 'checkAbsent', 'get', 'exists']);

/** What the pending writes may do before the next write is applied. */
export interface PendingEffects {
  /** Per path, the bytes of its value that they free. Their other steps may use that space. */
  readonly spent: ReadonlyMap<string, number>;
  /** The scopes in which they may create or delete znodes. Undefined if that can be any znode. */
  readonly paths: ReadonlySet<string> | undefined;
}

/** What a write does to the size of the data. */
export interface Growth {
  /** Negative if the write frees memory. */
  readonly bytes: number;
  /** What a transaction frees of each value, to make space for its other steps. */
  readonly freed: readonly (readonly [path: string, bytes: number])[];
}

/**
 * Estimates how many bytes a write would add to the data.
 *
 * @param pending - Give it if pending writes precede this one.
 */
export function growthOf(command: Command, state: GrowthState, pending?: PendingEffects): Growth {
  const freed: [string, number][] = [];
  if (command.kind !== 'transaction') {
    const length = lengthOf(command, state, pending);
    return { bytes: growthOfStep(command, state, length, isUnaffected(command, pending)), freed };
  }
  const growthOfBranch = (steps: readonly Step[]): number => {
    const written = new Map<string, number | undefined>();
    let isCertain = true;
    let sum = 0;
    for (const step of steps) {
      if (step.kind === 'deleteRecursive') isCertain = false;
      if (!writesValue(step) || isSequential(step)) {
        sum += growthOfStep(step, state, undefined, true);
        isCertain &&= !isSequential(step);
        continue;
      }
      const { path } = step;
      const length = written.has(path) ? written.get(path) : lengthOf(step, state, pending);
      const bytes = growthOfStep(step, state, length, isCertain && isUnaffected(step, pending));
      const replacesDeleted = step.kind === 'create' && length === undefined && written.has(path);
      sum += replacesDeleted ? bytes - emptyZnodeBytes(path) : bytes;
      if (bytes < 0 && steps.length > 1) freed.push([path, -bytes]);
      if (step.kind === 'delete') written.set(path, undefined);
      else if (length === undefined || step.kind === 'set') written.set(path, step.data?.length ?? 0);
      else written.set(path, step.kind === 'create' && step.ifAbsent === true ? length + bytes : length);
    }
    return sum;
  };
  return { bytes: Math.max(growthOfBranch(command.then), growthOfBranch(command.else)), freed };
}

/** The most that a write can add beyond its own size, whatever is stored when it is applied. */
export function overheadOf(command: Command): number {
  let bytes = 0;
  for (const step of stepsOf(command)) {
    if (step.kind === 'create') bytes += ZNODE_BYTES;
    if (step.kind === 'put' || step.kind === 'createWithParents')
      for (let at = step.path.indexOf('/'); at >= 0; at = step.path.indexOf('/', at + 1)) bytes += ZNODE_BYTES;
    if ('acl' in step && step.acl !== undefined) bytes += aclBytes(step.acl);
  }
  return bytes;
}

/** Whether a single write is certain to leave the znodes as they are, if it is applied next. */
export function changesNothing(command: Command, state: GrowthState): boolean {
  if (command.kind !== 'set' && command.kind !== 'create' && command.kind !== 'createWithParents') return false;
  const answer = state.exists(command.path);
  const stat = answer.kind === 'exists' ? answer.stat : undefined;
  if (command.kind === 'set') return stat === undefined || ![-1, stat.version].includes(command.expectedVersion);
  return stat !== undefined && !isSequential(command) && !state.isImplicitContainer(command.path);
}

/** The scopes in which a write may create or delete znodes. Undefined if that can be anywhere. */
export function createdOrDeletedBy(command: Command, state: GrowthState): string[] | undefined {
  const paths: string[] = [];
  // An existing znode can be created only after a delete, which has named it.
  const isMissing = (path: string): boolean => lengthAt(path, state) === undefined;
  for (const step of stepsOf(command)) {
    if (STEPS_THAT_KEEP_ZNODES.has(step.kind)) continue;
    if (step.kind === 'deleteRecursive') paths.push(...subtreeScopes(step.path));
    else if (!writesValue(step)) return undefined;
    else if (step.kind === 'delete') paths.push(step.path);
    else if (isSequential(step) || isMissing(step.path)) {
      const ancestors = step.kind === 'create' ? [] : ancestorsOf(step.path);
      if (ancestors === undefined) return undefined;
      paths.push(...ancestors.filter(isMissing), isSequential(step) ? sequenceScope(step.path) : step.path);
    }
  }
  return paths;
}

/** What a write adds if that is only ephemeral znodes and containers, as for a lock. */
export function lockZnodesOf(command: Command, state: GrowthState): 'ephemeral' | 'container' | undefined {
  const modes = stepsOf(command)
    .filter((step) => growthOfStep(step, state, lengthOf(step, state), true) > 0)
    .map((step) => {
      if (step.kind === 'createWithParents')
        return step.containers || !growthOfParents(step.path, state) ? step.mode : '';
      return step.kind === 'create' ? step.mode : '';
    });
  const others = modes.filter((mode) => mode !== 'container');
  if (modes.length === 0 || others.some((mode) => !mode.startsWith('ephemeral'))) return undefined;
  return others.length > 0 ? 'ephemeral' : 'container';
}

function stepsOf(command: Command): readonly Step[] {
  return command.kind === 'transaction' ? [...command.then, ...command.else] : [command];
}

/** The length of the value that a step would replace, or undefined if there is none. */
function lengthOf(step: Step, state: GrowthState, pending?: PendingEffects): number | undefined {
  if (!writesValue(step) || isSequential(step)) return undefined;
  const length = lengthAt(step.path, state);
  return length === undefined ? undefined : Math.max(0, length - (pending?.spent.get(step.path) ?? 0));
}

/** Whether no pending write can create or delete the znode of a step. */
function isUnaffected(step: Step, pending: PendingEffects | undefined): boolean {
  if (pending === undefined) return true;
  return writesValue(step) && pending.paths !== undefined && isOutside(pending.paths, step.path);
}

function writesValue(step: Step): step is Extract<Step, { kind: `create${string}` | 'put' | 'set' | 'delete' }> {
  return step.kind === 'put' || step.kind === 'set' || step.kind === 'delete' || 'mode' in step;
}

function isSequential(step: Step): boolean {
  return 'mode' in step && step.mode.endsWith('Sequential');
}

/**
 * @param length - Of the value at the step's path, or undefined if there is no such znode.
 * @param isCertain - False if the znode may be created or deleted before the step is applied.
 */
function growthOfStep(step: Step, state: GrowthState, length: number | undefined, isCertain: boolean): number {
  if (step.kind === 'registerWrite') return step.value.length - (state.register().value?.length ?? 0);
  // Replacing an ACL may free nothing, because other znodes can share it.
  if (step.kind === 'setAcl') return aclBytes(step.acl);
  if (!writesValue(step)) return 0;
  if (step.kind === 'delete') return -(length ?? 0);
  const difference = (step.data?.length ?? 0) - (length ?? 0);
  if (step.kind === 'set') return length === undefined && isCertain ? 0 : difference;
  if (step.kind === 'put' && length !== undefined) return difference;
  if (step.kind !== 'put' && step.ifAbsent === true && length !== undefined) {
    const mayStore = !isCertain || (step.mode === 'persistent' && state.isImplicitContainer(step.path));
    return mayStore ? Math.max(0, difference) : 0;
  }
  const parents = step.kind === 'create' ? 0 : growthOfParents(step.path, state);
  const acl = step.kind === 'create' && step.acl !== undefined ? aclBytes(step.acl) : 0;
  return parents + emptyZnodeBytes(step.path) + acl + (step.data?.length ?? 0);
}

function emptyZnodeBytes(path: string): number {
  return ZNODE_BYTES + Buffer.byteLength(path.slice(path.lastIndexOf('/')));
}

function growthOfParents(path: string, state: GrowthState): number {
  if (!isValidPath(path, true)) return 0;
  const ends = Array.from(path.matchAll(/\//g), ({ index }) => index);
  // Binary search for the deepest ancestor that exists, since a path may have 2,048 components.
  let [found, missing] = [0, ends.length];
  while (missing - found > 1) {
    const middle = (found + missing) >> 1;
    if (lengthAt(path.slice(0, ends[middle]), state) === undefined) missing = middle;
    else found = middle;
  }
  return (ends.length - missing) * ZNODE_BYTES + Buffer.byteLength(path.slice(ends[found], ends.at(-1)));
}

/** Returns the length of the znode's data, or undefined if the znode does not exist. */
function lengthAt(path: string, state: GrowthState): number | undefined {
  const answer = state.exists(path);
  return answer.kind === 'exists' ? answer.stat?.dataLength : undefined;
}
