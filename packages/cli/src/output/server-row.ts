import type { ClusterMembers, ServerStatus } from '@zkl/client-sdk';

/** One row of the status table: a server's process and its reported status. */
export interface ServerRow {
  /** Undefined if no server has reported which id belongs to this address. */
  readonly id: number | undefined;
  readonly address: string;
  readonly pid?: number | undefined;
  readonly status: ServerStatus | undefined;
  /** The member list according to this server; undefined if it did not report one. */
  readonly memberList?: ClusterMembers | undefined;
  /** The server that passed the status on, if this one cannot be reached directly. */
  readonly via?: number | undefined;
  /** Why the server itself gave no status: `stopped`, `dead`, or the error of the request. */
  readonly absence: string | undefined;
  /** The server was not asked, because the bearer token would be sent in clear text. */
  readonly isTokenWithheld?: boolean;
}
