export { JuteWriter } from '../jute.ts';
export { ERROR, EVENT, OP } from '../protocol.ts';
export { connectRawClient } from './connect-raw-client.ts';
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
  type MultiResult,
  type RawRequest,
  type WatchLists,
} from './requests.ts';
export { MemoryHost } from './memory-host.ts';
