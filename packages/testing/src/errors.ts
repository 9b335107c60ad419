/** The error codes of a test cluster. */
export type TestClusterErrorCode =
  /** An option or argument is invalid. Nothing was done. */
  | 'BAD_ARGUMENTS'
  /** The server is not in the state that the call requires. Nothing was done. */
  | 'WRONG_STATE'
  /** The awaited condition was not reached in time. */
  | 'DEADLINE_EXCEEDED'
  /** A server stopped unexpectedly; `cause` gives the reason. */
  | 'SERVER_FAILED';

/** An error of the test cluster itself. Its clients throw `ZklError`. */
export class TestClusterError extends Error {
  override readonly name = 'TestClusterError';
  readonly code: TestClusterErrorCode;

  constructor(code: TestClusterErrorCode, message: string, options?: ErrorOptions) {
    super(`${code}: ${message}`, options);
    this.code = code;
  }
}
