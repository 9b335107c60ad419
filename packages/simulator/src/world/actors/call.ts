import { isZklError } from '@zkl/client-sdk';
import type { CallRecord, Effect, Seen } from '../checker-records.ts';
import type { WorldClient } from '../client.ts';

/** The result of a successful client call. */
export interface CallResult {
  readonly zxid: bigint;
  readonly seen?: readonly Seen[];
  readonly effects?: readonly Effect[];
  /** The response, as the fields of a `HistoryRecord`, for the history checker. */
  readonly answer?: object;
}

/** A client call that an actor is about to make. */
export interface Plan {
  readonly what: string;
  readonly stream: string;
  readonly consistency: CallRecord['consistency'];
  readonly values?: readonly string[];
  /** The request, as the fields of a `HistoryRecord`, for the history checker. */
  readonly request: object;
  readonly run: () => Promise<CallResult>;
}

/** The error codes that a valid call may get while faults are injected. */
const EXPECTED = new Set([
  'NO_NODE',
  'NODE_EXISTS',
  'BAD_VERSION',
  'NOT_EMPTY',
  'SESSION_EXPIRED',
  'SESSION_MOVED',
  'NO_QUORUM',
  'NO_LEADER',
  'NOT_LEADER',
  'NOT_SYNCED',
  'SHUTTING_DOWN',
  'DISK_FULL',
  'THROTTLED',
  'OUTCOME_UNKNOWN',
  'CONNECTION_LOSS',
  'OPERATION_TIMEOUT',
  'REQUEST_TIMEOUT',
  'TIMEOUT',
  'CANCELLED',
  'ABORTED',
  'CLIENT_CLOSED',
]);

/** Whether `OTHER_HISTORY` is expected, because an operator error gave a server foreign data. */
function reachesOtherCluster(client: WorldClient, code: string): boolean {
  const { operatorErrors } = client.context.settings;
  return code === 'OTHER_HISTORY' && (operatorErrors.includes('otherDirectory') || operatorErrors.includes('alone'));
}

/** The errors of writes that were committed to the log, and then rejected when applied. */
const ORDERED = new Set(['NO_NODE', 'NODE_EXISTS', 'BAD_VERSION', 'NOT_EMPTY']);

/** Makes a client call and records its outcome for the checkers. Resolves to true on success. */
export async function makeCall(client: WorldClient, plan: Plan): Promise<boolean> {
  const start = client.now;
  const { what, stream, consistency, values = [], request, run } = plan;
  const isWrite = consistency === 'write';
  const asked = { client: client.name, start, ...request, ...(isWrite ? {} : { consistency }) };
  const number = client.nextNumber(stream);
  const isNoted = client.context.history.begin(asked, isWrite);
  const note = (rest: Pick<CallRecord, 'outcome' | 'zxid' | 'code' | 'seen' | 'effects'>): void => {
    const end = client.now;
    const { trace } = client.context;
    trace.add(9, client.party, number * 4 + rest.outcome.length + (rest.zxid ?? 0));
    if (trace.isPrinted) {
      const came =
        rest.outcome === 'done' ? `0x${(rest.zxid ?? 0).toString(16)}` : `${rest.outcome} ${rest.code ?? ''}`;
      client.log(`${what}: ${came}`);
    }
    client.context.onCall({ client, stream, number, what, start, end, consistency, values, ...rest });
  };
  try {
    const { zxid, seen = [], effects = [], answer = {} } = await run();
    isNoted({ end: client.now, zxid: Number(zxid), ...answer });
    note({ outcome: 'done', zxid: Number(zxid), seen, effects });
    return true;
  } catch (error) {
    if (!isZklError(error) || !(EXPECTED.has(error.code) || reachesOtherCluster(client, error.code))) throw error;
    const { code, outcome } = error;
    const zxid = error.zxid === undefined || error.zxid === 0n ? {} : { zxid: Number(error.zxid) };
    if (outcome !== 'rejected') isNoted({ error: code });
    else if (isWrite)
      isNoted(ORDERED.has(code) ? { end: client.now, refused: code, ...zxid } : { end: client.now, failed: code });
    else if (code === 'NO_NODE') isNoted({ end: client.now, ...zxid });
    note({ outcome, code, seen: [], effects: [] });
    return false;
  }
}

/** Runs a call, and returns undefined on an SDK error. Other actors check those errors. */
export async function attempt<T>(client: WorldClient, work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (error) {
    if (!isZklError(error)) throw error;
    await client.sleep(20);
    return undefined;
  }
}
