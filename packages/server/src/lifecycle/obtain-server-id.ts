import type { ServerId } from '@zkl/consensus';
import { LEVEL_MAX } from '@zkl/wire';
import type { HttpResponse } from '../api/http/http-types.ts';
import { AdminPort } from '../api/admin/admin-port.ts';
import { listenSharedPort, type SharedPort } from '../api/port/shared-port.ts';
import { waitForAddress } from '../api/port/wait-for-address.ts';
import { silentLogger, type Logger } from '../base/logging/logger.ts';
import { ServerError } from '../base/errors/server-error.ts';
import { toServerError } from '../base/errors/to-server-error.ts';
import { VERSION } from '../base/version.ts';
import { WatchedFiles } from '../base/files/watched-files.ts';
import { formatAddress, parseAddress } from '../options/parse-member-addresses.ts';
import { valueBytesPossible } from '../options/message-sizes.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import { EMPTY_HANDSHAKE_HOOKS } from '../peer/connection/empty-handshake-hooks.ts';
import type { HandshakeHooks } from '../peer/connection/handshake.ts';
import { NO_LEADER } from '../peer/messages/member-request.ts';
import { peerSecurityOf } from '../peer/connection/peer-security.ts';
import { TcpPeerTransport } from '../peer/tcp-peer-transport.ts';
import { protectionsOf } from '../replica/members/security-downgrade-guard.ts';
import { AccessControl } from '../security/auth/access-control.ts';
import { ServerTls } from '../security/tls/server-tls.ts';
import { storedServerIdOf, transportOptionsOf, type ServerDependencies } from '../compose/server-dependencies.ts';

/**
 * How long `createServer` tries to join. A process keeps trying, since nothing would restart it.
 */
const JOIN_TIMEOUT_MS = 50_000;
/** A cluster without a leader is taken to be in an ordinary election for this long. */
const ELECTION_MS = 10_000;
const RETRY_MS = 250;
const JOINING = 'This server is waiting to join the cluster. The log event waits_to_join gives the reason.';

/**
 * Returns the id of a server that `members` does not list. A data directory that has an id needs no
 * network, so a whole cluster can restart. Otherwise the leader adds this server to the member
 * list. A crash before the id is stored is harmless: the same address gets the same id again.
 *
 * @throws {@link ServerError} CONFIGURATION if the cluster refuses this server or the time is over,
 *   or an error about the port or the data directory.
 */
export async function obtainServerId(
  options: ServerOptions,
  logger: Logger,
  dependencies: ServerDependencies,
  timeoutMs = dependencies.waitForAddress === true ? Infinity : JOIN_TIMEOUT_MS,
): Promise<ServerId> {
  const files = new WatchedFiles(logger);
  try {
    const stored = await storedServerIdOf(dependencies, options);
    // If the configured id differs from the stored one, opening the directory reports that.
    if (stored !== undefined) return options.serverId === 0 ? stored : options.serverId;
    return await join({ options, logger, dependencies, timeoutMs }, files);
  } catch (error) {
    throw toServerError(error);
  } finally {
    files.stop();
  }
}

interface Joining {
  readonly options: ServerOptions;
  readonly logger: Logger;
  readonly dependencies: ServerDependencies;
  readonly timeoutMs: number;
}

/** Listens while it announces this server, because the leader verifies the announced address. */
async function join(joining: Joining, files: WatchedFiles): Promise<ServerId> {
  const { options, logger, dependencies } = joining;
  const { host, port, limits } = options;
  const tls = options.tls.mode === 'off' ? undefined : new ServerTls(options, logger, files);
  const transport = new TcpPeerTransport({
    ...transportOptionsOf(dependencies, options),
    members: new Map(),
    security: peerSecurityOf(options, logger, files, tls),
    hooks: hooksOf(joining, new AccessControl(options, silentLogger, files)),
    logger,
  });
  const listen = (): Promise<SharedPort> =>
    listenSharedPort({
      host,
      port,
      limits: { connectionsMax: limits.connectionsMax, connectionsPerAddressMax: limits.connectionsPerAddressMax },
      listen: dependencies.listen,
      tls,
      onHttp: (_request, response: HttpResponse) => void response.writeHead(503).end(),
      onPeer: (socket, head, onAuthenticated) => transport.accept(socket, head, onAuthenticated),
    });
  const stopping = new AbortController();
  dependencies.onAddressWait?.(async () => stopping.abort());
  const listener = await (dependencies.waitForAddress === true
    ? waitForAddress(listen, ({ message }) =>
        logger.warn(
          { event: 'waits_for_address', host },
          `${message}; retrying every second. If this lasts, correct the name in DNS, or set host to "*"`,
        ),
      )
    : listen());
  // A liveness probe must not end the wait. If this port cannot be opened, the start reports that.
  const admin = new AdminPort(() => ({ whyNotReady: () => JOINING, metrics: undefined }), silentLogger);
  if (options.adminAddress !== undefined) await admin.listen(parseAddress(options.adminAddress)).catch(() => undefined);
  try {
    return await announce(joining, transport, stopping.signal);
  } finally {
    await admin.close();
    await transport.stop();
    await listener.close({ graceMs: 0 });
    dependencies.onAddressWait?.(undefined);
  }
}

async function announce(
  { options, logger, timeoutMs }: Joining,
  transport: TcpPeerTransport,
  stopped: AbortSignal,
): Promise<ServerId> {
  const address = formatAddress(options.ownAddress);
  const targets = [...options.join, ...options.members.values()].filter((at) => formatAddress(at) !== address);
  const request = { kind: 'announce', address, wantsVote: !options.observer } as const;
  const startedMs = performance.now();
  let reported: string | undefined;
  for (;;) {
    const reply = await transport.askLeader(targets, request, stopped);
    if (stopped.aborted) throw new ServerError('INTERNAL', 'the server was stopped before it joined the cluster');
    if (reply.kind === 'done') {
      logger.info({ event: 'joined', serverId: reply.id, address }, `joined the cluster as server ${reply.id}`);
      return reply.id;
    }
    if (reply.kind === 'refused' || performance.now() - startedMs >= timeoutMs) {
      const within = reply.kind === 'refused' ? '' : ` within ${timeoutMs / 1_000} s`;
      throw new ServerError('CONFIGURATION', `cannot join the cluster${within}: ${reply.message}`);
    }
    const isElection = reply.message === NO_LEADER && performance.now() - startedMs < ELECTION_MS;
    const message = `cannot join yet: ${isElection ? 'the cluster is electing a leader' : reply.message}`;
    if (message !== reported) {
      if (isElection) logger.info({ event: 'waits_to_join' }, message);
      else logger.warn({ event: 'waits_to_join' }, message);
    }
    reported = message;
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

/** Describes a server without data, so that the leader can check its release and its options. */
function hooksOf({ options, dependencies }: Joining, accessControl: AccessControl): HandshakeHooks {
  return {
    ...EMPTY_HANDSHAKE_HOOKS,
    localInfo: (to, isQuery) => ({
      ...EMPTY_HANDSHAKE_HOOKS.localInfo(to, isQuery),
      release: VERSION,
      levelMax: dependencies.levelMax ?? LEVEL_MAX,
      valueBytesPossible: valueBytesPossible(options.limits),
      address: formatAddress(options.ownAddress),
      protections: protectionsOf(options, accessControl.status.enforced),
    }),
  };
}
