export { JuteError, JuteReader, JuteWriter } from '../jute.ts';
export { ERROR, EVENT, OP, XID } from '../protocol.ts';
export { connectRawClient, type TcpClient } from './connect-raw-client.ts';
export {
  CONNECTION_LOSS,
  RawClient,
  type ConnectOptions,
  type ConnectResponse,
  type RawResponse,
  type Received,
  type WatchEvent,
} from './raw-client.ts';
export {
  CREATE_FLAGS,
  requests,
  WATCHER_TYPE,
  type CreateOptions,
  type MultiResult,
  type RawRequest,
  type WatchLists,
} from './requests.ts';
export { MemoryHost, type MemoryConnection } from './memory-host.ts';
export { MemoryLink } from './memory-link.ts';
export { MemorySocket } from './memory-socket.ts';
