import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { Command, TransactionOperation } from '@zkl/wire';

/** What the growth of a write is measured against. */
export type GrowthState = Pick<ZnodeStateMachine, 'exists' | 'register'>;

/** What a znode takes beside its name and value. */
const ZNODE_BYTES = 150;

/**
 * By how many bytes a write would make the data grow, about; less than 0 when they would shrink.
 */
export function growthOf(command: Command, state: GrowthState): number {
  if (command.kind === 'registerWrite') return command.value.length - (state.register().value?.length ?? 0);
  if (command.kind !== 'transaction') return growthOfStep(command, state);
  const branches = [command.then, command.else].map((steps) =>
    steps.reduce((sum, step) => sum + growthOfStep(step, state), 0),
  );
  return Math.max(...branches);
}

function growthOfStep(
  step: Exclude<Command, { kind: 'transaction' }> | TransactionOperation,
  state: GrowthState,
): number {
  if (step.kind === 'create') {
    const isThere = step.ifAbsent === true && lengthAt(step.path, state) !== undefined;
    return isThere ? 0 : ZNODE_BYTES + step.path.length - step.path.lastIndexOf('/') + (step.data?.length ?? 0);
  }
  if (step.kind === 'set') {
    const length = lengthAt(step.path, state);
    return length === undefined ? 0 : (step.data?.length ?? 0) - length;
  }
  return step.kind === 'delete' ? -(lengthAt(step.path, state) ?? 0) : 0;
}

/** The length of a znode's value; undefined when there is none. */
function lengthAt(path: string, state: GrowthState): number | undefined {
  const answer = state.exists(path);
  return answer.kind === 'exists' ? answer.stat?.dataLength : undefined;
}
