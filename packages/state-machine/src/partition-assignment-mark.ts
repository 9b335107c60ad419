// The state machine's results depend on these, so a change needs a new feature level.

/** The name of the container of the workers that share partitions. The SDK sets its value. */
export const WORKERS = 'workers';
const ASSIGNMENT_START = '{"assignment":{';

/** Whether a value begins like the assignment that the SDK stores in {@link WORKERS}. */
export function isAssignment(data: Uint8Array | null): boolean {
  return String.fromCharCode(...(data?.subarray(0, ASSIGNMENT_START.length) ?? [])) === ASSIGNMENT_START;
}
