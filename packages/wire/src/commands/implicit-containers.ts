/**
 * An *implicit container* is a znode that a recipe creates because its path is missing. The cluster
 * deletes it like any container, but it becomes persistent once a user writes to it.
 *
 * A transaction marks containers as implicit by the step `exists('/')` directly after their
 * creates. Below feature level 7, the step is an ordinary one, and so are the containers.
 */
import { KIND_CREATE, KIND_EXISTS, KIND_TRANSACTION, MODE_CONTAINER } from './command-layout.ts';
import type { CommandReader } from './command-reader.ts';
import type { TransactionOperation } from './commands.ts';

/** The step that marks the containers which the steps directly before it have created. */
export const IMPLICIT_MARKER: TransactionOperation = { kind: 'exists', path: '/' };

/** Whether the step that `step` has parsed creates a container. */
export function createsContainer(step: CommandReader): boolean {
  return step.kind === KIND_CREATE && step.mode === MODE_CONTAINER;
}

/** Whether the step that `step` has parsed is the marker. Only the root has a path of one byte. */
export function isImplicitMarker(step: CommandReader): boolean {
  return step.kind === KIND_EXISTS && step.pathEnd - step.pathStart === 1;
}

/** Whether an encoded write is a transaction with the marker in its first branch. */
export function hasImplicitMarker(reader: CommandReader, write: Uint8Array): boolean {
  if (!reader.read(write, 0, write.length) || reader.kind !== KIND_TRANSACTION) return false;
  for (let left = reader.thenCount, at = reader.thenStart; left > 0; left--) {
    at = reader.readOperation(write, at, write.length);
    if (isImplicitMarker(reader)) return true;
  }
  return false;
}
