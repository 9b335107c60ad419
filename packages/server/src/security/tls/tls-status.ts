/** The clients of a port that speak no TLS. */
export interface ClearText {
  /** Their connections that are open now. */
  readonly clients: number;
  /** Where these come from: 16 addresses at most. */
  readonly from: readonly string[];
  /** Their connections since the start. It tells of clients that come and go. */
  readonly total: number;
}

/** What a server tells of its TLS. */
export interface TlsStatus {
  readonly mode: string;
  /**
   * When its certificate expires, and the first one in `tls.caFile`; in milliseconds since 1970.
   */
  readonly expiresAtMs: number | undefined;
  readonly authorityExpiresAtMs: number | undefined;
  readonly clearText: ClearText;
}
