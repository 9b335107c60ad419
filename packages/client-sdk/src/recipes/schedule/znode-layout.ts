import { decodeText } from '../../engine/codec/znode-data.ts';
import { parseObject } from '../internal/parse-object.ts';
import { type KeepLatest, type Layout, NEVER, parentOf, type ZnodeValue } from '../internal/znode-layout.ts';
import { type JobRecord } from './record/job-record.ts';
import { INSTANCES, LISTED_DATA, PAUSED, RESUMED, RUN_NOW, RUNNERS_ZNODE, RUNNERS_DATA } from './record/job-znodes.ts';

const OPENING_BRACE = 0x7b;
const PAST_PAUSE_PATH = /\/resumed-\d{10}$/;

/** Unlike `parseRecord`, it also accepts the formats of later releases. */
function recordOf(value: ZnodeValue): JobRecord | undefined {
  const text = value?.[0] === OPENING_BRACE ? decodeText(value) : '';
  if (!text.includes('"cron"')) return undefined;
  const fields = parseObject(text);
  return typeof fields['format'] === 'number' && Array.isArray(fields['runs'])
    ? (fields as unknown as JobRecord)
    : undefined;
}

/** How far a job has got: its plan, then its last attempt, then what has become of that attempt. */
function progressOf({ plannedAt = 0, current, runs }: JobRecord): number[] {
  const startedAt = Math.max(0, ...[current, ...runs].map((run) => run?.startedAt ?? 0));
  // A retry that an operator has asked for follows an outcome, although it has not started yet.
  const hasOutcome = current === undefined || (current.isRetry === true && current.startedAt === undefined);
  return [plannedAt, startedAt, hasOutcome ? 2 : current.token === undefined ? 1 : 0];
}

function isEarlierRecord(nowValue: ZnodeValue, nextValue: ZnodeValue): boolean {
  const [now, next] = [recordOf(nowValue), recordOf(nextValue)];
  if (now === undefined || next === undefined) return now !== undefined;
  // After a step of the clock, the later record has the earlier times.
  const step = next.clockStep;
  if (step?.isAccepted === true && now.clockStep?.isAccepted !== true && step.from >= (now.plannedAt ?? 0))
    return false;
  const before = progressOf(now);
  const differences = progressOf(next).map((value, index) => value - before[index]!);
  return (differences.find((difference) => difference !== 0) ?? 0) < 0;
}

/** An older record would run its times again. */
const RECORD: KeepLatest = {
  kind: 'latest',
  value: 'progress',
  // An empty value starts a new record.
  ifForgotten: 'empty',
  isRewind: isEarlierRecord,
  attributionOf({ type, after }, { kept }) {
    const record = recordOf(after);
    if (record === undefined) return 'other';
    const isOlder = (record.plannedAt ?? Infinity) < (recordOf(kept)?.plannedAt ?? 0);
    return type === 'set' && isOlder && record.clockStep === undefined ? 'other' : 'recipe';
  },
  afterDeletion(kept) {
    const { current, ...record } = recordOf(kept) ?? {};
    if (current?.token === undefined) return undefined;
    // The next runner would take that run for one whose instance has died, and repeat it.
    return new TextEncoder().encode(JSON.stringify(record));
  },
};

/** `resume` replaces it with a past pause. */
const PAUSE: KeepLatest = {
  kind: 'latest',
  value: 'fixed',
  guardsParent: true,
  attributionOf({ type, path, write: [, next] }) {
    const isResumed = type === 'deleted' && next?.type === 'created';
    return isResumed && next.path.startsWith(`${parentOf(path)}/${RESUMED}`) ? 'recipe' : undefined;
  },
};

/** A runner deletes it in the write that records its times as skipped. */
const PAST_PAUSE: KeepLatest = {
  kind: 'latest',
  value: 'fixed',
  guardsParent: true,
  attributionOf: ({ type, path, write: [first] }, { attributionOf }) =>
    type === 'deleted' && first?.type === 'set' && first.path === parentOf(path) ? attributionOf(first) : undefined,
};

/** The parents of the ephemeral znodes of instances. */
const PARENT: KeepLatest = {
  kind: 'latest',
  value: 'independent',
  attributionOf: ({ type, path, after = null }) =>
    type === 'set' && path.endsWith(INSTANCES) && (after === null || decodeText(after) === LISTED_DATA)
      ? 'recipe'
      : undefined,
};

export const scheduleLayout: Layout = (path, { data = null }, mark) => {
  if (PAST_PAUSE_PATH.test(path) && 'until' in parseObject(decodeText(data))) return mark(path, PAST_PAUSE);
  const isQueue = path.endsWith(`/${RUNNERS_ZNODE}`) && decodeText(data) === RUNNERS_DATA;
  if (!isQueue && recordOf(data) === undefined) return;
  const job = isQueue ? parentOf(path) : path;
  mark(job, RECORD);
  mark(`${job}/${INSTANCES}`, PARENT);
  mark(`${job}/${RUNNERS_ZNODE}`, PARENT);
  mark(`${job}/${PAUSED}`, PAUSE);
  mark(`${job}/${RUN_NOW}`, NEVER);
};
