/**
 * Builds a client on a custom message transport instead of a network connection. The simulator and
 * tests use this entry, and `zkl console` its relay. Unlike the rest of the package it is not
 * stable: it may change in any version.
 */
export type {
  CancelCall,
  Channel,
  ChannelStream,
  StreamEnd,
  StreamListener,
  UnaryMethod,
  UnaryResult,
} from '../transport/channel/channel.js';
export { createClientOver } from '../client/create-client-over.js';
export type { ClientBounds } from '../base/options/client-bounds.js';
export { Relay, unauthorizedError, type ConnectErrorJson } from './relay.js';
