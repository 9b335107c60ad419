/**
 * Why the server cannot listen on a port.
 *
 * - `PORT_IN_USE`: another process listens on it.
 * - `ADDRESS_NOT_AVAILABLE`: the host is not an address of this machine, or does not resolve.
 * - `PERMISSION_DENIED`: the user lacks the privilege, as for ports below 1,024.
 * - `LISTEN_FAILED`: any other reason; see `cause`.
 */
export type PortErrorCode = 'PORT_IN_USE' | 'ADDRESS_NOT_AVAILABLE' | 'PERMISSION_DENIED' | 'LISTEN_FAILED';

/** Thrown when the server cannot listen on its port. No socket is left open. */
export class PortError extends Error {
  override readonly name = 'PortError';
  readonly code: PortErrorCode;

  constructor(code: PortErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Converts an error from `listen` to a PortError whose message says what to do. */
export function portErrorOf(error: NodeJS.ErrnoException, host: string, port: number): PortError {
  const where = `${host}:${port}`;
  const failed = (code: PortErrorCode, message: string): PortError => new PortError(code, message, { cause: error });
  switch (error.code) {
    case 'EADDRINUSE':
      return failed('PORT_IN_USE', `${where} is in use by another process: stop it, or choose another port`);
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
    case 'EAI_FAIL':
      return failed(
        'ADDRESS_NOT_AVAILABLE',
        `the host name ${host} does not resolve (${error.code}): check the host to listen on, and DNS`,
      );
    case 'EADDRNOTAVAIL':
    case 'EINVAL':
      return failed('ADDRESS_NOT_AVAILABLE', `${where} is not an address of this machine: check the host to listen on`);
    case 'EAFNOSUPPORT':
      return failed(
        'ADDRESS_NOT_AVAILABLE',
        `${host} needs IPv6, which this machine does not have: listen on an IPv4 address, or on *`,
      );
    case 'EACCES':
    case 'EPERM':
      return failed('PERMISSION_DENIED', `this user may not listen on ${where}: choose a port from 1024 up`);
    default:
      return failed('LISTEN_FAILED', `cannot listen on ${where}: ${error.message}`);
  }
}
