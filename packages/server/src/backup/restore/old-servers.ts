import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { formatZxid, SERVER_ID_MAX, type ServerId } from '@zkl/consensus';
import { VALUE_BYTES_LIMIT_MAX } from '@zkl/wire';
import { ServerError } from '../../base/server-error.js';
import { WatchedFiles } from '../../base/watched-files.js';
import type { HandshakeInfo } from '../../peer/handshake-info.js';
import { nameOf } from '../../replica/identity/find-mismatch.js';
import { silentLogger } from '../../base/logger.js';
import { formatAddress, type MemberAddress, type Members } from '../../options/members.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import { dialPeer } from '../../peer/dial.js';
import { INCARNATION_BYTES } from '../../peer/handshake-codec.js';
import { PEER_PROTOCOL_VERSIONS, type LocalIdentity } from '../../peer/handshake.js';
import { PeerError, peerErrorOf, type PeerErrorCode } from '../../peer/peer-error.js';
import { resolvePeerLimits } from '../../peer/peer-limits.js';
import { peerSecurityOf } from '../../peer/peer-security.js';
import { EMPTY_HANDSHAKE_HOOKS } from '../../peer/empty-handshake-hooks.js';
import { ServerTls } from '../../security/tls/server-tls.js';

const ASK_EVERY_MS = 1_000;
/** An empty server that starts just now knows that it is empty after so long. */
const STARTING_MS = 500;

/** A proxy before a stopped server takes the connection, and closes it. */
const NOBODY: ReadonlySet<PeerErrorCode> = new Set(['CONNECT_FAILED', 'LINK_CLOSED']);

/**
 * Makes sure that no server runs with data, as far as they can be reached. That none serves would
 * not be enough: it may be in an election, or find its quorum a moment later.
 */
export class OldServers {
  /** The other members that gave no answer when they were asked last. */
  unreached: readonly string[] = [];
  readonly #options: ServerOptions;
  readonly #local: LocalIdentity;
  readonly #isStrict: boolean;
  readonly #signal: AbortSignal;
  readonly #members = new Map<string, readonly [ServerId, MemberAddress]>();

  /** @param isStrict - An address where something listens and does not answer is refused, too. */
  constructor(options: ServerOptions, isStrict: boolean, signal: AbortSignal) {
    this.#options = options;
    this.#local = askerOf(options);
    this.#isStrict = isStrict;
    this.#signal = signal;
    this.add(options.members);
  }

  /** These are asked too. True when one of the addresses is new. */
  add(members: Members): boolean {
    const { size } = this.#members;
    for (const [id, address] of members) {
      const key = formatAddress(address);
      if (address.port !== 0 && !this.#members.has(key)) this.#members.set(key, [id, address]);
    }
    return this.#members.size > size;
  }

  /** @throws {@link ServerError} `CONFIGURATION`, with a line for each server that has to stop. */
  async check(): Promise<void> {
    const { members, serverId } = this.#options;
    const asked = [...this.#members.values()];
    const answers = await Promise.all(asked.map(([id, address]) => this.#askPatiently(id, address)));
    this.#signal.throwIfAborted();
    const unreached: string[] = [];
    const running: string[] = [];
    for (const [at, [id, address]] of asked.entries()) {
      const answer = answers[at];
      const who = `server ${id} at ${formatAddress(address)}`;
      if (answer instanceof PeerError && (NOBODY.has(answer.code) || (!this.#isStrict && isUnclear(answer)))) {
        if (address !== members.get(serverId)) unreached.push(who);
      } else if (answer instanceof PeerError || !answer?.logRecovered || !answer.empty || answer.serving) {
        running.push(`${who} ${describe(answer)}`);
      }
    }
    this.unreached = unreached;
    if (running.length === 0) return;
    const advice = 'Stop all servers first. For a second cluster beside them, use other addresses and --copy';
    throw new ServerError('CONFIGURATION', [...running, advice].join('\n'));
  }

  /** Checks once a second, and a last time after `untilMs` of `performance.now`. */
  async checkUntil(untilMs: number): Promise<void> {
    for (let leftMs = Infinity; leftMs > 0;) {
      leftMs = untilMs - performance.now();
      await this.check();
      if (leftMs > 0) await delay(Math.min(leftMs, ASK_EVERY_MS), undefined, { signal: this.#signal });
    }
  }

  async #askPatiently(id: ServerId, address: MemberAddress): Promise<Answer> {
    const answer = await this.#ask(id, address);
    if (answer instanceof PeerError || answer?.logRecovered !== false) return answer;
    await delay(STARTING_MS);
    return this.#ask(id, address);
  }

  async #ask(id: ServerId, address: MemberAddress): Promise<Answer> {
    // Under an id that is hardly a member's, so that nothing is remembered of a real server.
    const local = { ...this.#local, id: id === SERVER_ID_MAX ? id - 1 : SERVER_ID_MAX };
    try {
      const dialled = await dialPeer(id, address, { kind: 'messages' }, local, resolvePeerLimits(), this.#signal, true);
      dialled.frames.close(new PeerError('LINK_CLOSED', 'it was only asked'));
      return dialled.remote.info;
    } catch (error) {
      return peerErrorOf(error, 'CONNECT_FAILED');
    }
  }
}

/** Release 0.1 says nothing of itself. */
type Answer = HandshakeInfo | PeerError | undefined;

/** Something listens, and is silent or closes in TLS: a frozen server, or no server at all. */
function isUnclear({ code, cause }: PeerError): boolean {
  return code === 'HANDSHAKE_TIMEOUT' || (code === 'TLS_FAILED' && cause !== undefined);
}

function describe(answer: Answer): string {
  if (answer instanceof PeerError) {
    return answer.code === 'UNKNOWN_SERVER' ? 'still runs' : `seems to run, and cannot be asked: ${answer.message}`;
  }
  if (answer?.history === undefined) return 'still runs';
  const { serving, history, committed } = answer;
  return `still ${serving ? 'serves' : 'runs with'} ${nameOf(history)}, up to ${formatZxid(committed)}`;
}

function askerOf(options: ServerOptions): LocalIdentity {
  const files = new WatchedFiles(silentLogger);
  try {
    const hasFiles = options.tls.mode !== 'off' && options.tls.mode !== 'auto';
    const tls = hasFiles ? new ServerTls(options, silentLogger, files) : undefined;
    return {
      ...peerSecurityOf(options, silentLogger, files, tls),
      id: options.serverId,
      clusterId: options.clusterId,
      secret: options.peerSecret ?? '',
      versions: PEER_PROTOCOL_VERSIONS,
      incarnation: randomBytes(INCARNATION_BYTES),
      isMember: () => false,
      hooks: {
        ...EMPTY_HANDSHAKE_HOOKS,
        // A server refuses limits for which anybody that it has met has no room.
        localInfo: (to) => ({
          ...EMPTY_HANDSHAKE_HOOKS.localInfo(to, true),
          valueBytesPossible: VALUE_BYTES_LIMIT_MAX,
        }),
      },
    };
  } finally {
    files.stop();
  }
}
