import type { ChangeHistory } from '@zkl/state-machine';

/**
 * The read-only view of the change history, the buffer of recent changes that watches are served
 * from.
 */
export type ChangeSource = Pick<ChangeHistory, 'floor' | 'first' | 'end' | 'positionAfter' | 'read'>;
