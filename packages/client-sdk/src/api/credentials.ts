/** The token by which a client shows who it is: one of `token` and `tokenFile`. */
export interface Credentials {
  /**
   * A token of `zkl auth token`, or a signed one (JWT). A function is asked at the first call, when
   * 80 % of its token's time has passed, and after a refusal. It has 5 s to answer.
   */
  readonly token?: string | (() => string | Promise<string>) | undefined;
  /**
   * In Node.js: a file with the token, which is read whenever a function would be asked. A
   * connection string names it too: `zkls://host:7001/?tokenFile=app.token`.
   */
  readonly tokenFile?: string | undefined;
  /**
   * Send the token without TLS to any server: for a mesh whose proxies encrypt. Default: false, and
   * then without TLS it goes only to those of `endpoints` that are on loopback.
   */
  readonly clearText?: boolean | undefined;
}

/** What a caller may do at a path and below it. */
export interface Grant {
  /** As the server knows it, whatever `chroot` is. */
  readonly path: string;
  /** `read`, `write`, `admin`. */
  readonly allow: readonly string[];
  /** The caller or group that the policy names, or `anyone`. */
  readonly to: string;
}

/** Whom one server takes a client for. */
export interface Identity {
  /** A name of the policy, or `anyone`; `''` when the credentials are refused. */
  readonly caller: string;
  /** The credential that counts: `none`, `certificate`, `token` or `jwt`. */
  readonly by: string;
  readonly groups: readonly string[];
  readonly grants: readonly Grant[];
  /** `observe`, `operate`. */
  readonly clusterRights: readonly string[];
  /** The DNS names and URIs of the certificate that was shown. */
  readonly certificateNames: readonly string[];
  /** Why the credentials are refused or fit no caller, or `''`. */
  readonly note: string;
  /** The first 8 digits of the policy's SHA-256; `''` without a policy. */
  readonly policyDigest: string;
  /** False: everybody may do everything. */
  readonly policyEnforced: boolean;
  /** How much longer the token holds; 0 when it does not run out. */
  readonly tokenHoldsMs: number;
}

/** How well one server is protected. */
export interface SecurityStatus extends Pick<Identity, 'policyDigest' | 'policyEnforced'> {
  /** It listens beyond loopback without an enforced policy. */
  readonly openToEverybody: boolean;
  /** Its option `tls.mode`. */
  readonly tlsMode: string;
  /** Connections of clients without TLS, and up to 16 of their addresses. */
  readonly clearTextClients: number;
  readonly clearTextFrom: readonly string[];
  /** What has changed on disk and cannot be used, such as `policy`. The version before counts. */
  readonly reloadsFailed: readonly string[];
  /** When its certificate expires, in milliseconds since 1970; 0 without one. */
  readonly certificateExpiresAtMs: number;
}
