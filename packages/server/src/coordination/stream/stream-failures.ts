// The reasons for which a `SessionStream` closes itself that need a message of their own.
import { rejected } from '../../base/errors/request-failure.ts';

export const CALLER_CHANGED = rejected('CONNECTION_LOSS', {
  message: "The client's authenticated identity has changed, so the server closed the stream. Reconnect to continue.",
});

export const EVICTED = rejected('THROTTLED', {
  message:
    'The server is at its limit on requests in flight, and closed this stream, which waited for a zxid or for the client to read its replies. Reconnect to continue.',
});

export const SECOND_HELLO = rejected('BAD_ARGUMENTS', {
  message: 'The client sent a second hello message. Send exactly one, at the start of the stream.',
});

export const EARLY_OPERATIONS = rejected('BAD_ARGUMENTS', {
  message:
    'The client sent operations before the stream was open, and they were not executed. Send a hello message first.',
});
