/** What can go wrong at a call, and how often targeted seeds try it. */
import type { FaultKind } from './public-types.ts';
import type { FaultPoint, PointType } from './fault-point-profile.ts';

/** The settings that replace the random ones of a fault. */
export interface FaultSettings {
  readonly kind: FaultKind;
  readonly hitsRequest?: boolean;
  readonly length?: number;
  readonly endsAfterCalls?: number;
  /** For `endsAfterCalls`, count only the calls at this site, or at the caller's previous one. */
  readonly endsAtSite?: 'same' | 'previous';
}

export interface Choice extends FaultSettings {
  /** How often it is chosen, relative to the others. */
  readonly weight: number;
  /** How many calls in a row it hits. Default: 1. */
  readonly calls?: number;
}

/** The process resumes when another one has made the same call, whose effect it may then undo. */
const OVERTAKEN = { length: 1, endsAfterCalls: 1, endsAtSite: 'same' } as const;
/** It resumes when another one has made the same check, and is about to act on it too. */
const CAUGHT_UP = { ...OVERTAKEN, endsAtSite: 'previous' } as const;
const LONG = { length: 0.8, endsAfterCalls: Infinity };
const AT_EVERY_CALL: readonly Choice[] = [
  { weight: 0.2, kind: 'deploy' },
  { weight: 0.1, kind: 'clockJump' },
  { weight: 0.05, kind: 'killLeader' },
  { weight: 0.05, kind: 'outage' },
];
const AT_RESPONSE: readonly Choice[] = [
  { weight: 1, kind: 'lostResponse' },
  { weight: 0.5, kind: 'kill', hitsRequest: false, length: 0 },
  { weight: 0.3, kind: 'pause', hitsRequest: false, endsAfterCalls: Infinity },
];
const CHOICES: Readonly<Record<PointType, readonly Choice[]>> = {
  request: [
    { weight: 0.7, kind: 'lostRequest' },
    { weight: 0.25, kind: 'lostRequest', calls: 3 },
    { weight: 1, kind: 'kill', hitsRequest: true, length: 0 },
    { weight: 0.8, kind: 'pause', hitsRequest: true, ...OVERTAKEN },
    { weight: 0.6, kind: 'pause', hitsRequest: true, ...CAUGHT_UP },
    { weight: 0.2, kind: 'pause', hitsRequest: true, length: 0.6 },
    { weight: 0.5, kind: 'pause', hitsRequest: true, ...LONG },
    { weight: 0.4, kind: 'slowCall', endsAfterCalls: Infinity },
    { weight: 0.1, kind: 'partition', length: 0.5 },
    ...AT_EVERY_CALL,
  ],
  response: AT_RESPONSE,
  emptyResponse: AT_RESPONSE,
  read: [
    { weight: 0.6, kind: 'pause', ...OVERTAKEN },
    { weight: 1, kind: 'pause', endsAfterCalls: Infinity },
    { weight: 0.3, kind: 'kill', length: 0 },
    { weight: 0.4, kind: 'partition', length: 0.5 },
    ...AT_EVERY_CALL,
  ],
  write: [
    { weight: 0.5, kind: 'pause', ...OVERTAKEN },
    { weight: 0.5, kind: 'pause', endsAfterCalls: Infinity },
    { weight: 1, kind: 'kill', length: 0 },
    { weight: 0.8, kind: 'partition', hitsRequest: false, length: 0.5 },
    { weight: 0.4, kind: 'partition', hitsRequest: true, length: 0.5 },
    ...AT_EVERY_CALL,
  ],
};

/** A lost message takes no time, while most other faults stop the work for a session timeout. */
export const isInstant = ({ kind }: FaultSettings): boolean => kind === 'lostRequest' || kind === 'lostResponse';

export const choicesOf = ({ type, kinds }: FaultPoint): Choice[] => CHOICES[type].filter(({ kind }) => kinds.has(kind));
