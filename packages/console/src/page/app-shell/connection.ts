/** The page's one client, which calls the server that the page came from, and its identity. */
import { batch, computed, signal } from '@preact/signals';
import { createClient, type Client, type Identity } from '@zkl/client-sdk/web';
import { allowsCluster, allowsPath, readableRootsOf, type Rights } from './rights.ts';

const ENDPOINT = new URL('..', location.href).href;
const NO_RIGHTS: Rights = { policyEnforced: true, grants: [], clusterRights: [] };

/** Read options for a server's own replica, which it can serve without a quorum. */
export const LOCAL = { consistency: 'local' } as const;

/** Replaced at each sign-in. Whatever holds a watch must then open it on the new client. */
export const client = signal<Client>(connect(undefined));

/** The last identity that the server accepted; undefined before the first. */
export const identity = signal<Identity | undefined>(undefined);

export const caller = computed(() => identity.value?.caller);

/** Why the server refuses the credentials, for example because the token has expired. */
export const refusal = signal<string | undefined>(undefined);

export const may = (right: 'read' | 'write' | 'admin', path: string): boolean =>
  allowsPath(identity.value ?? NO_RIGHTS, right, path);

export const mayInCluster = (right: 'observe' | 'operate'): boolean =>
  allowsCluster(identity.value ?? NO_RIGHTS, right);

/** Where the tree starts for this caller: at `/`, or at each of its topmost grants. */
export const readableRoots = computed(() => readableRootsOf(identity.value ?? NO_RIGHTS));

export function connect(token: string | undefined): Client {
  return createClient({ endpoints: [ENDPOINT], timeoutMs: 5_000, ...(token && { credentials: { token } }) });
}

/** Makes `next` the page's client. */
export function adoptClient(next: Client): void {
  const previous = client.peek();
  client.value = next;
  void previous.close();
}

/** Whether the page may hold what only another caller than `next` is allowed to read. */
export const isOtherCaller = (next: string): boolean => ![undefined, 'anyone', next].includes(caller.peek());

let isReloading = false;

/** Reloads the page, so that nothing that the caller has read stays in memory. */
export function forgetCaller(): void {
  isReloading = true;
  identity.value = undefined;
  location.reload();
}

/**
 * Records a response to `whoami`. Subscribers are notified only if the caller or a right changed.
 */
export function recordIdentity(next: Identity): void {
  if (isReloading) return;
  // A proxy, `zkl console` or a new policy can change the caller without a sign-in.
  if (next.caller !== '' && isOtherCaller(next.caller)) return forgetCaller();
  const key = (one: Identity | undefined): string => JSON.stringify({ ...one, tokenHoldsMs: 0 });
  batch(() => {
    refusal.value = next.caller === '' ? next.note : undefined;
    if (next.caller !== '' && key(next) !== key(identity.peek())) identity.value = next;
  });
}
