import type { Credentials } from './credentials.ts';

/** The fields of a log line. */
export interface ClientLogFields {
  /**
   * - `connection_failed`: a new client has tried every endpoint without success.
   * - `connection_lost`: a connection that is needed broke, or its server cannot serve; once for
   *   each outage or failover.
   * - `connection_restored`: the outage is over; logged with `info`.
   * - `cluster_replaced`: the cluster has started empty, or from a backup with another UUID.
   * - `client_failed`: the client has found a bug in itself, and closed.
   * - `session_expired`: a session has expired.
   * - `lock_lost`: a lock, a leadership, a permit or a partition was lost while it was held.
   * - `still_waiting`: a watch or a recipe has been failing for the client's `timeoutMs`, and keeps
   *   trying; once for each outage. Or an announcement waits for the znode of a live session, or a
   *   double barrier for a new round because all participants of the last one are gone.
   * - `live_value_failed`: a live value without `onError` has invalid data, or its watch was
   *   refused.
   * - `live_value_edited`: the application edited `value` in place, which was undone; once for each
   *   live value.
   * - `callback_failed`: a listener threw or rejected, or a partition handler did after its signal
   *   was aborted.
   * - `invalid_data`: a service instance, a value in a mirror, an assignment of partitions or the
   *   stored limit of a semaphore is invalid, and is ignored.
   * - `recipe_failed`: a znode cannot be announced or released, a job cannot be scheduled, a mirror
   *   or a view has stopped, or the watch for `onLeader` failed.
   * - `handover_timed_out`: a close or an expired redlock stopped waiting for the client's writes,
   *   or a new holder for its watches; or the cluster refused to exclude a write that was given up.
   * - `still_running`: a function has not returned one session timeout after its signal was
   *   aborted, or `drainTimeoutMs` after `close()`; or by then a handle is not released, or a job
   *   has returned but its success is not recorded.
   * - `job_failed`: an attempt of a scheduled job has failed, or was cancelled.
   * - `clock_skew`: a schedule found this machine's clock over a minute away from the leader's.
   * - `waits_for_itself`: for `timeoutMs`, this process has run an election, a worker or an
   *   announcement twice, or waited for a lock that it holds. After a hot reload, close the old
   *   module's client. Also: all holders of a semaphore wait for further permits.
   * - `possible_deadlock`: for 10 s, functions that hold locks or permits have waited for each
   *   other, and one of them runs in this client.
   * - `watch_limit_reached`: held locks exceed the servers' limit on watches, so their deletion is
   *   noticed within a second instead of at once; once for each client.
   * - `argument_ignored`: `close` got a time in another form than `{ graceMs }`, or a watch's
   *   `from` is beyond the last write.
   */
  readonly event: string;
  /**
   * The cause, under the name at which pino expects an error. An error of the application is copied
   * with only its name, message, code, stack and causes.
   */
  readonly err?: unknown;
  readonly path?: string;
}

/** Receives a client's log lines. A pino logger and `console` both fit. */
export interface ClientLogger {
  info(fields: ClientLogFields, message: string): void;
  warn(fields: ClientLogFields, message: string): void;
}

/** Options whose `endpoints` may be a connection string. The other options override its query. */
export type ClientInput<Options = ClientOptions> = Omit<Options, 'endpoints'> & {
  readonly endpoints: string | readonly string[];
};

/** Options of {@link createClient}. A value that is out of range throws `BAD_ARGUMENTS`. */
export interface ClientOptions {
  /**
   * 1 to 64 server addresses: `host:port`, `[ipv6]:port`, `http://host:port` or
   * `https://host:port`. One reachable server is enough, because the client discovers the others
   * from it (see `discover`). If a host name resolves to several addresses, they are treated as
   * separate servers, and each new connection uses the next one. Node.js also accepts
   * `zkl+srv://name`, which looks up the servers in the SRV records of `_zkl._tcp.name`.
   */
  readonly endpoints: readonly string[];
  /** The default deadline of a call, in milliseconds: 1 to 3,600,000. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * How long the client waits for a completely silent server before it also tries other servers, in
   * milliseconds: 10 to 3,600,000. Default: 2,000. The timeout doubles with each such retry of a
   * call. A server that still responds to other requests is considered busy, and the client waits
   * for it until the call's deadline. If the leader is silent for 500 ms, the client asks the other
   * servers who the leader is, and switches as soon as they report a new one.
   *
   * If the leader responds to pings only, as one that is cut off from its followers does, the
   * client starts asking after 1.2 s, or sooner if its session or this timeout is short.
   *
   * On a slow link, a part of a message counts as a response, and so do the pings that a server
   * sends while it receives a large request. A transfer on the client's other connection doubles
   * this timeout.
   */
  readonly attemptTimeoutMs?: number | undefined;
  /**
   * The default timeout of all sessions, including those of recipes, in milliseconds: 1 to
   * 86,400,000. Default: 10,000. The server clamps the value to its own range (500 to 120,000 by
   * default). The lock of a killed process is freed after this time.
   *
   * A lock is lost if an outage or a blocked event loop lasts for 70 to 95 % of this time,
   * depending on when the last heartbeat was sent. That includes the time to reconnect, so count on
   * about half.
   */
  readonly sessionTimeoutMs?: number | undefined;
  /**
   * How long {@link Client.close} waits for running functions and for the release of handles, in
   * milliseconds: 0 to 3,600,000. It counts from the end of `graceMs`, if given. Default: 5,000.
   */
  readonly drainTimeoutMs?: number | undefined;
  /**
   * Pins the client to the server with this id; see {@link Client.connect}. Default: the client
   * chooses a server.
   */
  readonly server?: number | undefined;
  /**
   * Discover the cluster's members and send requests directly to the leader. If false, the client
   * uses only `endpoints`, which is what you want behind a load balancer. Default: true in Node.js,
   * false in browsers.
   *
   * A client with an open stream receives a new member list before its server stops. In Node.js, an
   * idle client also asks for the list after 8 s without a response, and asks the other servers if
   * its own is silent for 2 s or has no leader. If servers are restarted with other `--members`, a
   * client fetches the list 2 s after it learns of the next election, or at once if it has no
   * address for the leader.
   */
  readonly discover?: boolean | undefined;
  /**
   * The client stays on any server, which forwards its writes, until it has completed this many
   * calls within 10 s, or until a call times out. Then it uses the leader until the next election,
   * with which the count restarts. It also leaves a follower that does not respond for 1.2 s.
   *
   * With 0 it always uses the leader, which saves a hop, but needs a new connection after every
   * election. So does a client that has opened a session or a watch. 0 to 1,000,000. Default: 32
   * with TLS, otherwise 0.
   */
  readonly leaderAfterCalls?: number | undefined;
  /**
   * Guarantees that a local read never returns an older state than this client has already seen,
   * whichever server responds. Default: true.
   */
  readonly monotonicReads?: boolean | undefined;
  /**
   * The maximum number of writes that have been sent and await a response: 1 to 2,048. Default:
   * 1,024. They may also total at most 2 MiB, and those of all the client's sessions 1.5 MiB. A
   * single larger write is sent on its own. Further writes wait in the client's write queue.
   */
  readonly writesInFlightMax?: number | undefined;
  /**
   * The maximum length of the write queue: 0 to 1,048,576. Default: 16,384. It also holds at most
   * 256 MiB. Further writes reject with `CLIENT_OVERLOADED`.
   */
  readonly writesQueuedMax?: number | undefined;
  /**
   * The maximum number of reads that have been sent and await a response: 1 to 4,096. Default:
   * 1,024. Further reads wait in the client's read queue.
   */
  readonly readsInFlightMax?: number | undefined;
  /**
   * The maximum length of the read queue: 0 to 1,048,576. Default: 16,384. Further reads reject
   * with `CLIENT_OVERLOADED`.
   */
  readonly readsQueuedMax?: number | undefined;
  /**
   * The message size limit in both directions, in bytes: 65,536 to 268,435,456. Default: 16 MiB.
   */
  readonly messageBytesMax?: number | undefined;
  /**
   * Send all calls over one bidirectional stream. If false, the client sends a series of separate
   * requests, as it does in browsers; use this behind proxies that cannot forward streams. Default:
   * true in Node.js. Browsers do not support bidirectional streams.
   *
   * Behind an HTTP/1.1 proxy, import `createClient` from `@zkl/client-sdk/web` instead.
   */
  readonly stream?: boolean | undefined;
  /**
   * A prefix for all paths of this client: with `/app`, the client's `/a` is `/app/a` on the
   * server. The prefix is removed from paths in results. The znode must exist. The register is not
   * affected. Default: none.
   */
  readonly chroot?: string | undefined;
  /**
   * The client's name in `zkl sessions`, `zkl locks` and the web console: at most 128 characters.
   * Default: `host#pid` in Node.js, and none in browsers.
   */
  readonly name?: string | undefined;
  /** The bearer token for servers that have an access policy. Default: none. */
  readonly credentials?: Credentials | undefined;
  /**
   * `console`, or a logger of pino, winston or NestJS. It receives the events that
   * {@link ClientLogFields} lists, each with its cause. `false` reports nothing. Default: failures
   * that would otherwise go unnoticed become process warnings (in browsers, on the console).
   */
  readonly logger?:
    | ClientLogger
    | { readonly log: CallableFunction; readonly warn: CallableFunction }
    | false
    | undefined;
}
