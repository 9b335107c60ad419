import type { ClientMessage, ServerMessage } from './call-messages.ts';
import type { Party } from './network.ts';

/** Intercepts the messages of a client's channel, and may change them. */
export interface ChannelHooks {
  readonly onMessage: (server: Party, message: ServerMessage) => ServerMessage;
  readonly onSend: (server: Party, message: ClientMessage) => ClientMessage;
}
