import { signal } from '@preact/signals';
import { isZklError } from '@zkl/client-sdk/web';
import { messageOf } from '../format.ts';
import { repeat } from './poll-while-visible.ts';
import { client, recordIdentity, refusal } from './connection.ts';
import { isProxied } from './credentials.ts';

export interface Outage {
  /** The time of the last response. */
  readonly sinceMs: number;
  readonly message: string;
  /** `zkl console` responds, but does not accept this browser. */
  readonly needsLink: boolean;
}

/** Set while the page's server does not respond. */
export const outage = signal<Outage | undefined>(undefined);

const INTERVAL_MS = 700;
/** Each refused call is a line in the audit log. */
const REFUSED_INTERVAL_MS = 5_000;
/** The client retries until the timeout, so a short one is needed to report a lost server soon. */
const TIMEOUT_MS = 700;
/** After a failure, the heartbeat allows for a slow network. */
const PATIENT_TIMEOUT_MS = 3_000;

/** Calls `whoami` repeatedly, which detects a lost server, an expired token and a new policy. */
export function startHeartbeat(): void {
  let respondedAtMs = Date.now();
  let timeoutMs = PATIENT_TIMEOUT_MS;
  repeat(async (current, signal) => {
    const startedAtMs = Date.now();
    try {
      const identity = await current.cluster.whoami({ signal, timeoutMs });
      if (signal.aborted) return;
      recordIdentity(identity);
      respondedAtMs = Date.now();
      timeoutMs = Math.min(PATIENT_TIMEOUT_MS, Math.max(TIMEOUT_MS, 4 * (respondedAtMs - startedAtMs)));
      outage.value = undefined;
    } catch (error) {
      const mayBeSlow = isZklError(error, 'TIMEOUT') && timeoutMs < PATIENT_TIMEOUT_MS;
      timeoutMs = PATIENT_TIMEOUT_MS;
      if (signal.aborted || mayBeSlow) return;
      // Servers respond to `whoami` whatever the credentials, so only `zkl console` rejects it.
      const needsLink = isZklError(error, 'NO_AUTH');
      outage.value = { sinceMs: respondedAtMs, message: messageOf(error), needsLink };
    }
  }, INTERVAL_MS);
  // A refusal pauses the page until the next sign-in, but `zkl console` renews its token by itself.
  setInterval(() => {
    if (refusal.value === undefined || !isProxied() || document.hidden) return;
    client.value.cluster.whoami().then(recordIdentity, () => undefined);
  }, REFUSED_INTERVAL_MS);
}
