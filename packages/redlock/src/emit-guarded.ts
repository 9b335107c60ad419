import type { EventEmitter } from 'node:events';
import type { Client } from '@zkl/client-sdk';
import { diagnosticsOf } from '@zkl/client-sdk/internal';

/** Like `emit`, but a listener that fails is reported, and cannot replace the error of a call. */
export function emitGuarded(emitter: EventEmitter, client: Client, event: string, error: unknown): void {
  for (const listener of emitter.rawListeners(event))
    diagnosticsOf(client).guard(event, (): unknown => listener.call(emitter, error))();
}
