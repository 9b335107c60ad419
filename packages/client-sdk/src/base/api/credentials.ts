/** The bearer token with which a client authenticates. Set either `token` or `tokenFile`. */
export interface Credentials {
  /**
   * A static token from `zkl auth token`, a JWT, or a function that returns or resolves with
   * either. A function is called before the first request, when 80 % of the token's lifetime has
   * passed, and after the token is refused. It must return within 5 s. A connection string cannot
   * have this option.
   */
  readonly token?: string | (() => string | Promise<string>) | undefined;
  /**
   * Node.js only: a file that contains the token. It is re-read whenever a `token` function would
   * be called. It can also be set in a connection string: `zkls://host:7001/?tokenFile=app.token`.
   */
  readonly tokenFile?: string | undefined;
  /**
   * Allows sending the token to any server without TLS, for example in a service mesh whose proxies
   * encrypt the traffic. Default: false, in which case the token is sent without TLS only to
   * loopback addresses listed in `endpoints`.
   */
  readonly clearText?: boolean | undefined;
}

/** The permissions that a caller has on a path and its descendants. */
export interface Grant {
  /** The absolute path on the server, regardless of `chroot`. */
  readonly path: string;
  /** Any of `read`, `write`, `admin` and `zookeeper`. */
  readonly allow: readonly string[];
  /** The caller or group to which the policy gives this grant, or `anyone`. */
  readonly to: string;
}

/** The identity and permissions that one server assigns to a client. */
export interface Identity {
  /** The caller's name in the policy, or `anyone`; `''` if the credentials were refused. */
  readonly caller: string;
  /** The credential that identified the caller: `none`, `certificate`, `token` or `jwt`. */
  readonly by: string;
  readonly groups: readonly string[];
  readonly grants: readonly Grant[];
  /** Any of `observe` and `operate`. */
  readonly clusterRights: readonly string[];
  /** The DNS names and URIs (SANs) of the client certificate. */
  readonly certificateNames: readonly string[];
  /** Why the credentials were refused or match no caller, or `''`. */
  readonly note: string;
  /** The first 8 hexadecimal digits of the policy's SHA-256; `''` if there is no policy. */
  readonly policyDigest: string;
  /** If false, every caller is allowed every operation. */
  readonly policyEnforced: boolean;
  /** The remaining lifetime of the bearer token in milliseconds; 0 if it does not expire. */
  readonly tokenHoldsMs: number;
}

/** The security configuration of one server. */
export interface SecurityStatus extends Pick<Identity, 'policyDigest' | 'policyEnforced'> {
  /** True if the server listens on a non-loopback address without an enforced policy. */
  readonly openToEverybody: boolean;
  /** True if a znode has a ZooKeeper ACL that clients without credentials can bypass. */
  readonly aclsUnprotected?: boolean;
  /** The server's `tls.mode` option. */
  readonly tlsMode: string;
  /** The number of client connections without TLS. */
  readonly clearTextClients: number;
  /** Up to 16 addresses of clients that are connected without TLS. */
  readonly clearTextFrom: readonly string[];
  /**
   * Files that changed on disk but failed to reload, such as `policy`. The server keeps using their
   * previous content.
   */
  readonly reloadsFailed: readonly string[];
  /** When the server's certificate chain expires, in milliseconds since 1970; 0 if it has none. */
  readonly certificateExpiresAtMs: number;
  /** True if the server's own test shows that peers will refuse its certificate. */
  readonly certificateRefused?: boolean;
}
