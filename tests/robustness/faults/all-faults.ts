import { CLOCK_FAULTS } from './clock-faults.ts';
import { DISK_FAULTS } from './disk-faults.ts';
import { FAULT_KINDS, type Fault, type FaultKind } from './fault.ts';
import { NETWORK_FAULTS } from './network-faults.ts';
import { PROCESS_FAULTS } from './process-faults.ts';

export const ALL_FAULTS: readonly Fault[] = [...NETWORK_FAULTS, ...DISK_FAULTS, ...CLOCK_FAULTS, ...PROCESS_FAULTS];

/**
 * Returns the faults in a comma-separated list of kinds or names, such as `disk,kill-leader`.
 *
 * @throws RangeError for an unknown name. Its message lists the valid ones.
 */
export function faultsNamed(list: string): Fault[] {
  return list.split(',').flatMap((name) => {
    const kind = FAULT_KINDS.find((candidate): candidate is FaultKind => candidate === name);
    const found = ALL_FAULTS.filter((fault) => fault.name === name || fault.kind === kind);
    if (found.length > 0) return found;
    const names = ALL_FAULTS.map((fault) => fault.name).join(', ');
    throw new RangeError(`--faults has ${name}: there are the kinds ${FAULT_KINDS.join(', ')}, and ${names}`);
  });
}
