import type { ChangeOutcome, MemberChange } from '@zkl/consensus';
import type { EventQueue, Random } from '@zkl/testing/virtual-time';
import type { Trace } from '../../shared/trace.ts';
import type { CoreServer } from '../server.ts';
import type { Settings } from '../settings.ts';
import type { MemberHistory } from '../member-history.ts';
import type { MemberSettings } from '../member-settings.ts';

/** The state shared by the components that simulate membership changes. */
export interface MemberContext {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly trace: Trace;
  readonly settings: Settings;
  readonly members: MemberSettings;
  readonly servers: readonly CoreServer[];
  readonly history: MemberHistory;
  count(what: string): void;
  onChangeEnded(change: MemberChange, outcome: ChangeOutcome): void;
}
