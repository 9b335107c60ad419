import { SetMetadata, type CustomDecorator } from '@nestjs/common';
import { checkSetupArguments } from '@zkl/client-sdk/internal';

/** The metadata key under which {@link WhileLeading} stores the name of the election. */
export const LEADERSHIP = 'zkl:leadership';

/**
 * Joins a leader election after all `onApplicationBootstrap` hooks, and calls the method on the
 * elected instance. The method receives an `AbortSignal`. Once that is aborted, another instance
 * may become the leader, and the method must stop. An instance that loses the leadership joins the
 * election again.
 *
 * An instance stays the leader until its session expires or it shuts down, even after the method
 * has returned. If the method throws, another instance takes over.
 *
 * At shutdown the signal is aborted before the provider's `onModuleDestroy` is called. The provider
 * must be a singleton, or the application does not start.
 *
 * @param name - The name of the election, which is stored at `/leaders/<name>`.
 *
 * @example
 * ```ts
 * import { Injectable } from '@nestjs/common';
 * import { WhileLeading } from '@zkl/nestjs';
 *
 * @Injectable()
 * class Mailer {
 *   @WhileLeading('mailer')
 *   async send(signal: AbortSignal): Promise<void> {
 *     for (;;) {
 *       const response = await fetch('https://example.org/send-next', { signal });
 *       if (!response.ok) throw new Error(`HTTP ${response.status}`);
 *     }
 *   }
 * }
 * ```
 */
export function WhileLeading(name: string): CustomDecorator {
  checkSetupArguments('WhileLeading(name)', undefined, arguments[1]);
  return SetMetadata(LEADERSHIP, name);
}
