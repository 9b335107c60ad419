/** A message from a worker process. Fencing tokens have 64 bits, so they are sent as strings. */
export type FromWorker =
  | { readonly kind: 'holding'; readonly token: string }
  | { readonly kind: 'write'; readonly token: string; readonly isLost: boolean };
