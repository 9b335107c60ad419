import { createContextKey } from '@connectrpc/connect';

/**
 * Lets a streaming call through Connect send frames that are already encoded. Connect accepts only
 * decoded messages, and would encode an event again for each watcher. So the call yields an empty
 * message for each item of `frames`, and `replaceIn` exchanges the two in the response's body.
 */
export class EncodedResponses {
  readonly isJson: boolean;
  /** The size limit of a message. */
  readonly bytesMax: number;
  readonly frames: Uint8Array[] = [];

  constructor(contentType: string, bytesMax: number) {
    this.isJson = /^[^;]*json/i.test(contentType);
    this.bytesMax = bytesMax;
  }

  /** Connect makes one chunk of each message. Its last one, with the status, stays as it is. */
  async *replaceIn(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of body) yield this.frames.shift() ?? chunk;
  }
}

/** Set for every streaming call through Connect. */
export const ENCODED_RESPONSES = createContextKey<EncodedResponses | undefined>(undefined);
