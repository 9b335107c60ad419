/**
 * Builds a client on a custom message transport instead of a network connection, and relays calls
 * for `zkl console`.
 *
 * Only `@zkl/cli`, the simulator and tests may import it. They require the exact version of the
 * client, so even a patch release may change it.
 */
export type {
  CancelCall,
  Channel,
  ChannelStream,
  StreamEnd,
  StreamListener,
  UnaryMethod,
  UnaryResult,
} from '../transport/channel/channel.ts';
export { createClientOver } from '../client/create-client-over.ts';
export type { ClientBounds } from '../base/options/client-bounds.ts';
export { Relay, unauthorizedError, type ConnectErrorJson } from './browser-call-relay.ts';
