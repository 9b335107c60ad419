/** Statistics about the clients that connect without TLS. */
export interface ClearText {
  /** Number of plaintext client connections that are currently open. */
  readonly clients: number;
  /** The IP addresses of the open plaintext connections, at most 16. */
  readonly from: readonly string[];
  /**
   * Number of plaintext client connections since startup, which also reveals short-lived clients.
   */
  readonly total: number;
}

/** The TLS part of a server's status. */
export interface TlsStatus {
  readonly mode: string;
  /**
   * When the first certificate in the server's chain expires, and when the first CA in `tls.caFile`
   * that is in use does, in ms since 1970.
   */
  readonly expiresAtMs: number | undefined;
  readonly authorityExpiresAtMs: number | undefined;
  readonly isRefusedByPeers?: boolean;
  readonly clearText: ClearText;
}
