import { createContextKey } from '@connectrpc/connect';

/**
 * Lets a streaming call through Connect send frames that are already encoded. Connect accepts only
 * decoded messages, and would encode an event again for each watcher. Its chain of async generators
 * also costs more than the socket write. So the call yields one empty message, and `replaceIn` puts
 * all of `frames` in its place in the response's body.
 */
export class EncodedResponses {
  readonly isJson: boolean;
  /** The size limit of a message. */
  readonly bytesMax: number;
  frames: AsyncIterable<Uint8Array> | undefined;

  constructor(contentType: string, bytesMax: number) {
    this.isJson = /^[^;]*json/i.test(contentType);
    this.bytesMax = bytesMax;
  }

  /** Connect makes one chunk of the message. Its last chunk, with the status, stays as it is. */
  async *replaceIn(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of body) {
      yield* this.frames ?? [chunk];
      this.frames = undefined;
    }
  }
}

/** Set for every streaming call through Connect. */
export const ENCODED_RESPONSES = createContextKey<EncodedResponses | undefined>(undefined);
