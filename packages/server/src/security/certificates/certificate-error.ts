/**
 * Thrown when a certificate cannot be created or read. `message` says why, and `hint` says what to
 * do.
 */
export class CertificateError extends Error {
  override readonly name = 'CertificateError';
  readonly hint: string;

  constructor(message: string, hint: string, options?: ErrorOptions) {
    super(message, options);
    this.hint = hint;
  }
}
