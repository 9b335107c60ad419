import { isZklError, Semaphore, withPermit, type Held, type Session } from '@zkl/client-sdk';
import type { WorldClient } from '../client.ts';
import { SEMAPHORE_PATH as PATH, type PermitSettings } from '../semaphore-settings.ts';
import { openSession } from './session-actor.ts';

const GAVE_UP = new Error('The caller has given up');

/** Opens one session after another, and takes permits with several callers in each. */
export async function permitsActor(client: WorldClient, settings: PermitSettings): Promise<void> {
  while (!client.stopping.signal.aborted) {
    const session = await openSession(client, client.context.settings.sessionTimeoutMs);
    if (session === undefined) continue;
    observeConditions(client, session);
    await Promise.all(Array.from({ length: settings.callers }, () => callRepeatedly(client, session, settings)));
    await session.close();
  }
}

/** Stores other limits, among them pauses and typos, and in the end the largest. */
export async function limitActor(client: WorldClient, { permits, waitMsMax }: PermitSettings): Promise<void> {
  const { context, random, stopping } = client;
  for (let isDone = false; !isDone;) {
    await client.sleep(1 + random.below(2 * waitMsMax));
    const isLast = stopping.signal.aborted;
    const value = isLast || random.chance(0.3) ? permits : random.pick([random.below(permits), '', '4O']);
    try {
      await client.client.put(PATH, `${value}`);
      context.count('limit stored');
      isDone = isLast;
    } catch (error) {
      if (!isZklError(error)) throw error;
    }
  }
}

/** Only an extra permit has a condition on a cversion, and only a stored limit one on an mzxid. */
function observeConditions({ context }: WorldClient, session: Session): void {
  const start = session.transaction.bind(session);
  session.transaction = () => {
    const steps = start();
    const when = steps.when.bind(steps);
    steps.when = (path, condition) => {
      if ('mzxid' in condition && context.settings.plantedBugs.has('limit-not-compared')) return steps;
      if (!('cversion' in condition)) return when(path, condition);
      context.count('extra permit requested');
      return context.settings.plantedBugs.has('extra-permit-unconditional') ? steps : when(path, condition);
    };
    return steps;
  };
}

async function callRepeatedly(client: WorldClient, session: Session, settings: PermitSettings): Promise<void> {
  const { context, random, stopping } = client;
  while (!session.signal.aborted && !stopping.signal.aborted) {
    try {
      if (random.chance(settings.removeRate)) await client.client.deleteRecursive(`${PATH}/queue`);
      await call(client, session, settings);
    } catch (error) {
      if (error === GAVE_UP || (error as Error).name === 'TimeoutError') context.count('permit given up');
      else if (!isZklError(error) && !session.signal.aborted) throw error;
    }
    await client.sleep(1 + random.below(2 * context.settings.thinkMs));
  }
}

/** A patient call ignores the end of the simulation, so a missed wake-up violates liveness. */
async function call(client: WorldClient, session: Session, settings: PermitSettings): Promise<void> {
  const { context, random } = client;
  const number = settings.limit === 'numbers' ? 1 + random.below(settings.permits) : settings.permits;
  const weight = 1 + random.below(Math.min(number, settings.weightMax));
  // Planted bug: a waiter is due although the entries ahead and the holders equal the limit.
  const given = number + Number(context.settings.plantedBugs.has('one-permit-too-many'));
  const permits = settings.limit === 'stored' ? { default: given } : given;
  const work = (held: Held): Promise<void> => hold(client, session, settings, held, weight);
  const kind = random.chance(settings.impatientRate) ? random.pick(['timeout', 'abort', 'try']) : 'patient';
  if (kind === 'try') {
    const owner = { session: () => Promise.resolve(session) };
    return await withPermit(owner, PATH, permits, work, { weight, ifAvailable: true, signal: session.signal });
  }
  const waitMs = random.below(settings.waitMsMax);
  const giveUp = new AbortController();
  if (kind === 'abort') void client.sleep(waitMs).then(() => giveUp.abort(GAVE_UP));
  const options = { weight, signal: giveUp.signal, timeoutMs: kind === 'timeout' ? waitMs : undefined };
  await using held = await new Semaphore(session, PATH, permits).acquire(options);
  await work(held);
}

async function hold(
  client: WorldClient,
  session: Session,
  settings: PermitSettings,
  held: Held,
  weight: number,
): Promise<void> {
  let isDone = held.signal.aborted;
  held.signal.addEventListener('abort', () => (isDone = true), { once: true });
  client.log(`holds a permit with 0x${held.token.toString(16)}`);
  client.context.count('permit held');
  if (weight > 1) client.context.count('several permits held');
  client.context.onHeld({
    client,
    path: PATH,
    permits: settings.permits,
    weight,
    token: Number(held.token),
    sessionId: Number(session.id),
    isOver: () => isDone || !client.process.isAlive || client.isSessionOver(session),
  });
  await client.sleep(client.random.below(settings.holdMsMax));
  isDone = true;
}
