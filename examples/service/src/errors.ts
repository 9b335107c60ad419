/** The request itself is at fault, so a retry would not help. */
export class RequestError extends Error {
  readonly statusCode: number;

  constructor(statusCode: number, message: string) {
    super(message);
    this.statusCode = statusCode;
  }
}

export class NoAccountError extends RequestError {
  constructor(account: string) {
    super(404, `There is no account ${account}. Open it with PUT.`);
  }
}

/** The database refused a write, because the lock has had a later holder. */
export class StaleTokenError extends Error {
  constructor(account: string, token: bigint) {
    super(
      `Account ${account} has a fencing token above ${token}, so nothing was ` +
        'written. If this persists, that token is from another zkl cluster.',
    );
  }
}
