import { describe, it } from 'vitest';
import { STATE_MACHINE_CHECKS, type StateMachineSubject } from './state-machine-checks.ts';
import type { StateMachine } from '../node/ports.ts';

/**
 * Defines the tests that every StateMachine must pass: equal results on two replicas, a snapshot
 * during further writes, and a restore from differently split chunks. Call it in a Vitest file.
 *
 * @example
 * stateMachineSuite('Ledger', {
 *   create: () => new Ledger(),
 *   operations: ['a', 'b', 'a', 'é'].map((id) => Buffer.from(id)),
 *   read: (ledger) => ledger.payments,
 * });
 */
export function stateMachineSuite<M extends StateMachine<unknown>>(
  name: string,
  subject: StateMachineSubject<M>,
): void {
  describe(`${name} as a StateMachine`, () => {
    for (const [title, check] of Object.entries(STATE_MACHINE_CHECKS)) it(title, () => check(subject));
  });
}
