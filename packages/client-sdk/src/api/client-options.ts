import type { Credentials } from './credentials.js';

/** Options of {@link createClient}. A value that is out of bounds throws `BAD_ARGUMENTS`. */
export interface ClientOptions {
  /**
   * Where to find servers, 1 to 64: `host:port`, `[ipv6]:port`, `http://host:port` or
   * `https://host:port`. One that answers is enough, because it knows the others (see `discover`).
   * A host that has several addresses stands for several servers: each connection goes to the next.
   * In Node.js also `zkl+srv://name`: the servers are those of the SRV records of `_zkl._tcp.name`.
   */
  readonly endpoints: readonly string[];
  /** The default deadline of a call, in milliseconds: 1 to 3,600,000. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * How long the client waits for a server that says nothing at all before it tries others too, in
   * milliseconds: 10 to 3,600,000. It doubles with every such try of one call. Default: 2,000. A
   * server that answers other requests is only busy, and is waited for until the deadline. When a
   * leader is silent for 600 ms, the client asks others who leads, and moves as soon as they name
   * another leader.
   */
  readonly attemptTimeoutMs?: number | undefined;
  /**
   * The id of the only server to talk to; see {@link Client.connect}. Default: whichever serves
   * best.
   */
  readonly server?: number | undefined;
  /**
   * Find the members of the cluster, and send requests straight to the leader. Without it the
   * client uses only `endpoints`, which is right behind a load balancer. Default: true in Node.js,
   * false in browsers.
   */
  readonly discover?: boolean | undefined;
  /**
   * Local reads never show an older state than this client has seen before, whichever server
   * answers. Default: true.
   */
  readonly monotonicReads?: boolean | undefined;
  /**
   * Writes that are sent and have no answer, at most: 1 to 2,048. Default: 1,024. More wait in a
   * queue.
   */
  readonly writesInFlightMax?: number | undefined;
  /**
   * Writes that wait in that queue, at most: 0 to 1,048,576. Default: 16,384. More reject with
   * `CLIENT_OVERLOADED`.
   */
  readonly writesQueuedMax?: number | undefined;
  /**
   * Reads that are sent and have no answer, at most: 1 to 4,096. Default: 1,024. More wait in a
   * queue.
   */
  readonly readsInFlightMax?: number | undefined;
  /**
   * Reads that wait in that queue, at most: 0 to 1,048,576. Default: 16,384. More reject with
   * `CLIENT_OVERLOADED`.
   */
  readonly readsQueuedMax?: number | undefined;
  /** The largest message in either direction, in bytes: 65,536 to 268,435,456. Default: 16 MiB. */
  readonly messageBytesMax?: number | undefined;
  /**
   * Send all calls on one stream. Without it the client makes requests one after another, as in
   * browsers: for proxies that pass no streams on. Default: true in Node.js; browsers have no such
   * streams.
   */
  readonly stream?: boolean | undefined;
  /**
   * A path that is put before every path of this client, which does not see it: with `/app`, `/a`
   * is `/app/a`. It must exist. The register is not affected. Default: none.
   */
  readonly chroot?: string | undefined;
  /** The token to show to servers that have a policy. Default: none. */
  readonly credentials?: Credentials | undefined;
}
