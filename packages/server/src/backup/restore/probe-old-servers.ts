import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { formatZxid, SERVER_ID_MAX, type ServerId } from '@zkl/consensus';
import { VALUE_BYTES_LIMIT_MAX } from '@zkl/wire';
import { ServerError } from '../../base/errors/server-error.ts';
import { WatchedFiles } from '../../base/files/watched-files.ts';
import type { HandshakeInfo } from '../../peer/messages/handshake-info.ts';
import { describeUuid } from '../../replica/identity/find-mismatch.ts';
import { silentLogger } from '../../base/logging/logger.ts';
import { formatAddress, type MemberAddress } from '../../options/parse-member-addresses.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { dialPeer } from '../../peer/connection/dial.ts';
import { INCARNATION_BYTES } from '../../peer/messages/handshake-codec.ts';
import { PEER_PROTOCOL_VERSIONS, type LocalIdentity } from '../../peer/connection/handshake.ts';
import { PeerError, peerErrorOf, type PeerErrorCode } from '../../peer/peer-error.ts';
import { PEER_LIMITS } from '../../peer/peer-limits.ts';
import { peerSecurityOf } from '../../peer/connection/peer-security.ts';
import { EMPTY_HANDSHAKE_HOOKS } from '../../peer/connection/empty-handshake-hooks.ts';
import { ServerTls } from '../../security/tls/server-tls.ts';

const PROBE_EVERY_MS = 1_000;
/** For an address in `join`. No server has this id, so any server there refuses the probe. */
const UNKNOWN_ID = 0;
/**
 * How long to wait for a server that is just starting to find out whether its data directory is
 * empty.
 */
const STARTING_MS = 500;

/**
 * Errors that mean no server is running. LINK_CLOSED is included because a proxy in front of a
 * stopped server accepts the connection and then closes it.
 */
const NOT_RUNNING: ReadonlySet<PeerErrorCode> = new Set(['CONNECT_FAILED', 'LINK_CLOSED']);

/**
 * Verifies that no reachable member of the old cluster is still running with data. Checking that
 * none is serving would not be enough: a server may be in an election, or regain its quorum a
 * moment later.
 */
export class OldServers {
  /** The other members that did not respond to the last check. */
  unreached: readonly string[] = [];
  readonly #options: ServerOptions;
  readonly #local: LocalIdentity;
  readonly #isStrict: boolean;
  readonly #signal: AbortSignal;
  readonly #members = new Map<string, readonly [ServerId, MemberAddress]>();

  /**
   * @param isStrict - Also treat an address that accepts connections but does not respond as a
   *   running server.
   */
  constructor(options: ServerOptions, isStrict: boolean, signal: AbortSignal) {
    this.#options = options;
    this.#local = probeIdentityOf(options);
    this.#isStrict = isStrict;
    this.#signal = signal;
    this.add(options.members);
    this.add(options.join.map((address) => [UNKNOWN_ID, address]));
  }

  /** Adds members to check. Returns true if any address is new. */
  add(members: Iterable<readonly [ServerId, MemberAddress]>): boolean {
    const { size } = this.#members;
    for (const [id, address] of members) {
      const key = formatAddress(address);
      if (address.port !== 0 && !this.#members.has(key)) this.#members.set(key, [id, address]);
    }
    return this.#members.size > size;
  }

  /**
   * Probes all members once.
   *
   * @throws {@link ServerError} `CONFIGURATION`, with a line for each server that must be stopped.
   */
  async check(): Promise<void> {
    const { members, serverId } = this.#options;
    const asked = [...this.#members.values()];
    const answers = await Promise.all(asked.map(([id, address]) => this.#probeWithRetry(id, address)));
    this.#signal.throwIfAborted();
    const unreached: string[] = [];
    const running: string[] = [];
    for (const [at, [id, address]] of asked.entries()) {
      const answer = answers[at]!;
      const who = `${id === UNKNOWN_ID ? 'the server' : `server ${id}`} at ${formatAddress(address)}`;
      if (answer instanceof PeerError && (NOT_RUNNING.has(answer.code) || (!this.#isStrict && isUnclear(answer)))) {
        if (address !== members.get(serverId)) unreached.push(who);
      } else if (answer instanceof PeerError || !answer.logRecovered || !answer.empty || answer.serving) {
        running.push(`${who} ${describe(answer, id)}`);
      }
    }
    this.unreached = unreached;
    if (running.length === 0) return;
    const advice = 'Stop all servers first. To create a second cluster alongside them, use other addresses and --copy';
    throw new ServerError('CONFIGURATION', [...running, advice].join('\n'));
  }

  /**
   * Checks once a second, and a last time after `untilMs`, which is a `performance.now` timestamp.
   */
  async checkUntil(untilMs: number): Promise<void> {
    for (let leftMs = Infinity; leftMs > 0;) {
      leftMs = untilMs - performance.now();
      await this.check();
      if (leftMs > 0) await delay(Math.min(leftMs, PROBE_EVERY_MS), undefined, { signal: this.#signal });
    }
  }

  async #probeWithRetry(id: ServerId, address: MemberAddress): Promise<ProbeResult> {
    const answer = await this.#probe(id, address);
    if (answer instanceof PeerError || answer.logRecovered !== false) return answer;
    await delay(STARTING_MS);
    return this.#probe(id, address);
  }

  async #probe(id: ServerId, address: MemberAddress): Promise<ProbeResult> {
    // Probe with a server id that is unlikely to be a member's, so that the remote server does not
    // record the probe as a real peer.
    const local = { ...this.#local, id: id === SERVER_ID_MAX ? id - 1 : SERVER_ID_MAX };
    try {
      const dialled = await dialPeer(id, address, { kind: 'messages' }, local, PEER_LIMITS, this.#signal, true);
      dialled.frames.close(new PeerError('LINK_CLOSED', 'the connection was only a probe by a restore'));
      return dialled.remote.info;
    } catch (error) {
      return peerErrorOf(error, 'CONNECT_FAILED');
    }
  }
}

type ProbeResult = HandshakeInfo | PeerError;

/**
 * Whether something accepted the connection but timed out or closed it during TLS. It may be a
 * frozen server or an unrelated service. Any response, such as a certificate that this server
 * rejects, suggests a running server.
 */
function isUnclear({ code, cause }: PeerError): boolean {
  const isClosed = /^(?:ECONNRESET|EPIPE)$/.test((cause as NodeJS.ErrnoException | undefined)?.code ?? '');
  return code === 'HANDSHAKE_TIMEOUT' || (code === 'TLS_FAILED' && isClosed);
}

function describe(answer: ProbeResult, id: ServerId): string {
  if (answer instanceof PeerError) {
    return answer.code === 'UNKNOWN_SERVER' || (answer.code === 'WRONG_SERVER' && id === UNKNOWN_ID)
      ? 'is still running'
      : `seems to be running, but cannot be queried: ${answer.message}. Stop the process at that address, or check the peer secret, the TLS files and clusterId`;
  }
  if (answer.history === undefined) return 'is still running';
  const { serving, history, committed } = answer;
  return `is still ${serving ? 'serving' : 'running with'} ${describeUuid(history)}, up to ${formatZxid(committed)}`;
}

function probeIdentityOf(options: ServerOptions): LocalIdentity {
  const files = new WatchedFiles(silentLogger);
  try {
    const hasFiles = options.tls.mode !== 'off' && options.tls.mode !== 'auto';
    const tls = hasFiles ? new ServerTls(options, silentLogger, files) : undefined;
    return {
      // Even a single server has peers here, because the old cluster may have had more members.
      ...peerSecurityOf(options, silentLogger, files, tls, true),
      id: options.serverId,
      clusterId: options.clusterId,
      secret: options.peerSecret ?? '',
      versions: PEER_PROTOCOL_VERSIONS,
      incarnation: randomBytes(INCARNATION_BYTES),
      isMember: () => false,
      hooks: {
        ...EMPTY_HANDSHAKE_HOOKS,
        // Announce the maximum value size. A server remembers the lowest that any peer announced,
        // and refuses to raise the limit above it.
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
