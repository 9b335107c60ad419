import type { Random } from '@zkl/testing/virtual-time';
import type { Trace } from '../../shared/trace.ts';
import type { WorldClient } from '../client.ts';
import type { WorldServer } from '../server.ts';
import type { WorldSettings } from '../settings.ts';
import type { MemberLists } from '../member-list-tracker.ts';
import type { WorldMemberSettings } from '../member-settings.ts';

/** The state shared by the components that simulate membership changes. */
export interface MemberContext {
  readonly settings: WorldSettings;
  readonly members: WorldMemberSettings;
  /** Whether the servers are the pods of a StatefulSet, which all have the same options. */
  readonly isScaled: boolean;
  readonly random: Random;
  readonly trace: Trace;
  readonly servers: readonly WorldServer[];
  readonly clients: readonly WorldClient[];
  readonly lists: MemberLists;
  /** Whether the cluster has the feature level for member lists, and no restore is in progress. */
  readonly mayChange: () => boolean;
  /** Whether another scenario is running, during which the members must not change. */
  isHeld(): boolean;
  /** A new client process for the operator's calls. No fault affects it. */
  makeClient(): WorldClient;
  after(units: number, action: () => void): void;
  count(what: string): void;
  violate(property: string, message: string): void;
}
