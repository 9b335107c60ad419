import { PortError } from '../../base/port-error.js';

/** How the system says that a host is no address of this machine, or none yet. */
const MAY_COME: ReadonlySet<unknown> = new Set(['EADDRNOTAVAIL', 'ENOTFOUND', 'EAI_AGAIN', 'EAI_FAIL']);

/** How often it is tried again, in ms. */
const PAUSE_MS = 1000;

/**
 * Calls `open` until the host that it listens on is an address of this machine. A machine may start
 * its programs before its network, or before the name server of its rack: after a power cut that is
 * every server of a cluster, and none may give up. `onMissing` is told of the first failure, and of
 * each whose reason is another one. Any other failure rejects.
 */
export async function waitForAddress<T>(
  open: () => Promise<T>,
  onMissing: (error: PortError) => void,
  pauseMs = PAUSE_MS,
): Promise<T> {
  let told: string | undefined;
  for (;;) {
    try {
      return await open();
    } catch (error) {
      if (!(error instanceof PortError) || !MAY_COME.has(systemCodeOf(error))) throw error;
      if (error.message !== told) onMissing(error);
      told = error.message;
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

function systemCodeOf({ cause }: PortError): unknown {
  return cause instanceof Error && 'code' in cause ? cause.code : undefined;
}
