import { create, type DescMessage, type MessageInitShape, type MessageShape } from '@bufbuild/protobuf';
import type { UnaryMethod, UnaryResult } from '@zkl/client-sdk/internal/channels';
import { LockService, type AcquireResponse } from '@zkl/protocol';
import type { WorldClient } from '../client.ts';
import type { LeaseSettings } from '../lease-settings.ts';
import type { Party } from '../network.ts';
import { SimulatedChannel } from '../simulated-channel.ts';
import { LOCK } from './session-actor.ts';

const { acquire, renew, release } = LockService.method;
const ATTEMPTS_MAX = 6;
const RENEW_RATE = 0.4;

interface Answer<T> {
  readonly reply: T;
  readonly sentAtMs: number;
}

/**
 * Uses `LockService` without the SDK, as a program in another language does, and contends with the
 * SDK's locks. Each attempt goes to a random server, and may be lost or duplicated.
 */
export async function leaseActor(client: WorldClient, settings: LeaseSettings, path: string = LOCK): Promise<void> {
  const { random, stopping } = client;
  const calls = new UnreliableCalls(client, settings);
  while (!stopping.signal.aborted) {
    const request = {
      path,
      id: client.newValue().padEnd(22, '.'),
      ttlMs: settings.ttlMs,
      waitMs: random.chance(0.3) ? 0 : random.between(1, settings.waitMsMax),
      keepPlace: random.chance(0.3),
    };
    let answer = await calls.repeat(acquire, request);
    while (answer?.reply.acquired === false && random.chance(0.7)) answer = await calls.repeat(acquire, request);
    if (answer?.reply.acquired === true) await hold(client, settings, calls, path, answer);
    else if (answer?.reply.lease) await calls.repeat(release, { lease: answer.reply.lease });
    await client.sleep(random.between(1, settings.holdMsMax));
  }
  await calls.close();
}

async function hold(
  client: WorldClient,
  settings: LeaseSettings,
  calls: UnreliableCalls,
  path: string,
  { reply, sentAtMs }: Answer<AcquireResponse>,
): Promise<void> {
  const { context, random, process } = client;
  const { lease } = reply;
  const token = Number(reply.token);
  let endMs = sentAtMs + reply.validMs;
  const remainingMs = (): number => (process.isAlive ? (endMs - process.sinceBootMs()) / process.clockRate : 0);
  const isOver = (): boolean => remainingMs() <= 0;
  const entry = context.committed.changes.findLast(({ czxid, owner }) => czxid === token && owner > 0)!;
  const sessionId = entry.owner;
  client.log(`holds a lease with token 0x${token.toString(16)} for ${reply.validMs} ms`);
  context.count('lease held');
  context.onSession({ client, id: sessionId, kind: 'lease', remainingMs, isOver });
  context.onHeld({ client, path, token, sessionId, isOver });
  do {
    await client.sleep(random.below(settings.holdMsMax));
    const wasLost = context.committed.changes.some(
      ({ type, czxid, owner }) => type === 'deleted' && czxid === token && owner > 0,
    );
    const renewed = await calls.repeat(renew, { lease });
    if (renewed === undefined) break;
    if (wasLost) context.violate('one-holder', `${client.name} has renewed a lease whose entry was deleted before`);
    endMs = renewed.sentAtMs + renewed.reply.validMs;
  } while (random.chance(client.stopping.signal.aborted ? RENEW_RATE : (settings.renewRate ?? RENEW_RATE)));
  // Some holders rely on the lease to its very end, and never release it.
  if (random.chance(0.1)) return client.sleep(settings.ttlMs);
  endMs = -Infinity;
  await calls.repeat(release, { lease });
}

/** Unary calls over a network that also loses and duplicates them. */
class UnreliableCalls {
  readonly #client: WorldClient;
  readonly #settings: LeaseSettings;
  readonly #channels = new Map<Party, SimulatedChannel>();
  readonly #duplicates: Promise<unknown>[] = [];

  constructor(client: WorldClient, settings: LeaseSettings) {
    this.#client = client;
    this.#settings = settings;
  }

  /** Resolves with undefined if the lock is lost, or if no attempt succeeds. */
  async repeat<I extends DescMessage, O extends DescMessage>(
    method: UnaryMethod<I, O>,
    request: MessageInitShape<I>,
  ): Promise<Answer<MessageShape<O>> | undefined> {
    const client = this.#client;
    const { random } = client;
    const { lossRate, duplicateRate, duplicateMsMax } = this.#settings;
    const send = () => this.#send(method, create(method.input, request));
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      if (random.chance(duplicateRate)) {
        this.#duplicates.push(client.sleep(random.below(duplicateMsMax)).then(send));
        await client.sleep(random.below(duplicateMsMax));
      }
      const sentAtMs = client.process.sinceBootMs();
      const result = random.chance(lossRate) ? undefined : await send();
      if (result?.kind === 'answer' && !random.chance(lossRate)) return { reply: result.message, sentAtMs };
      if (result?.kind === 'refused' && result.detail?.retryable !== true) {
        if (method.name === renew.name && result.detail?.code === 'SESSION_EXPIRED') return undefined;
        throw new Error(`${method.name} failed: ${result.message}`);
      }
      await client.sleep(random.between(1, 30));
    }
    return undefined;
  }

  async close(): Promise<void> {
    await Promise.all(this.#duplicates);
    for (const channel of this.#channels.values()) channel.close();
  }

  #send<I extends DescMessage, O extends DescMessage>(
    method: UnaryMethod<I, O>,
    request: MessageShape<I>,
  ): Promise<UnaryResult<MessageShape<O>> | undefined> {
    const { context, random, process, party } = this.#client;
    const { network, serverAt } = context;
    const to = random.pick(context.seeds());
    const unchanged = <T>(_server: Party, message: T): T => message;
    const channel =
      this.#channels.get(to) ??
      new SimulatedChannel(
        { process, party, network, serverAt, bufferedBytesMax: 0, onSend: unchanged, onMessage: unchanged },
        to,
      );
    this.#channels.set(to, channel);
    const timeoutMs = random.between(20, this.#settings.waitMsMax + 300);
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        cancel();
        resolve(undefined);
      }, timeoutMs);
      // gRPC sends its deadline to the server, and curl does not.
      const cancel = channel.unary(method, request, random.pick([timeoutMs, undefined]), (result) => {
        clearTimeout(timer);
        resolve(result);
      });
    });
  }
}
