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
  switch (error.code) {
    case 'EADDRINUSE':
      return new PortError('PORT_IN_USE', `${where} is in use by another process: stop it, or choose another port`, {
        cause: error,
      });
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
    case 'EAI_FAIL':
      return new PortError(
        'ADDRESS_NOT_AVAILABLE',
        `the host name ${host} does not resolve (${error.code}): check the host to listen on, and DNS`,
        { cause: error },
      );
    case 'EADDRNOTAVAIL':
    case 'EINVAL':
      return new PortError(
        'ADDRESS_NOT_AVAILABLE',
        `${where} is not an address of this machine: check the host to listen on`,
        {
          cause: error,
        },
      );
    case 'EAFNOSUPPORT':
      return new PortError(
        'ADDRESS_NOT_AVAILABLE',
        `${host} needs IPv6, which this machine does not have: listen on an IPv4 address, or on *`,
        { cause: error },
      );
    case 'EACCES':
    case 'EPERM':
      return new PortError('PERMISSION_DENIED', `this user may not listen on ${where}: choose a port from 1024 up`, {
        cause: error,
      });
    default:
      return new PortError('LISTEN_FAILED', `cannot listen on ${where}: ${error.message}`, { cause: error });
  }
}
