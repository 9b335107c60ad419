import { PortError } from '../../base/errors/port-error.ts';

/**
 * System error codes for a listen address that this machine does not have, or cannot resolve, yet.
 */
const RETRYABLE_CODES: ReadonlySet<unknown> = new Set(['EADDRNOTAVAIL', 'ENOTFOUND', 'EAI_AGAIN', 'EAI_FAIL']);

/** Delay between attempts to listen, in milliseconds. */
const PAUSE_MS = 1000;

/**
 * Retries `open` until the host to listen on is an address of this machine. At boot, a service may
 * start before the network or the DNS server is up. After a power failure that happens to every
 * server of a cluster at once, so none of them may give up. Any other error rejects.
 *
 * @param onMissing - Called for the first failure, and again whenever the error message changes.
 */
export async function waitForAddress<T>(
  open: () => Promise<T>,
  onMissing: (error: PortError) => void,
  pauseMs = PAUSE_MS,
): Promise<T> {
  let reported: string | undefined;
  for (;;) {
    try {
      return await open();
    } catch (error) {
      if (!(error instanceof PortError) || !RETRYABLE_CODES.has(systemCodeOf(error))) throw error;
      if (error.message !== reported) onMissing(error);
      reported = error.message;
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

function systemCodeOf({ cause }: PortError): unknown {
  return Error.isError(cause) && 'code' in cause ? cause.code : undefined;
}
