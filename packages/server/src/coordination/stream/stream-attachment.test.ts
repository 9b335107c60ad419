import { ZXID_ZERO } from '@zkl/consensus';
import { expect, it } from 'vitest';
import { rejected } from '../../base/errors/request-failure.ts';
import type { AccessVerdict } from '../session/session-access.ts';
import { StreamAttachment, type AttachmentDependencies } from './stream-attachment.ts';

it('a session does not end with the connection of somebody who does not know its secret', () => {
  const verdicts: ((verdict: AccessVerdict) => void)[] = [];
  const attachment = new StreamAttachment(
    {
      access: {
        check: (_claim: unknown, _dueMs: number, done: (verdict: AccessVerdict) => void) => {
          verdicts.push(done);
          return () => undefined;
        },
      },
      toucher: { touch: () => () => undefined },
      rollbacks: {
        whenChecked: (_seen: unknown, done: (isLost: boolean) => void) => {
          done(false);
          return () => undefined;
        },
      },
      quorumReachable: () => true,
    } as unknown as AttachmentDependencies,
    { onAttached: () => undefined, onPong: () => undefined, onFailed: () => undefined },
    undefined,
  );
  attachment.begin({
    credentials: {
      session: { epoch: 1, counter: 1 },
      secret: new Uint8Array(32),
      lastSeen: ZXID_ZERO,
      history: undefined,
    },
    attachment: 1,
    lastSeen: ZXID_ZERO,
    layout: 1,
    history: new Uint8Array(0),
    endsWithConnection: true,
  });
  expect(attachment.endsWithConnection).toBe(false);
  verdicts[0]!({ kind: 'refused', failure: rejected('AUTH_FAILED') });
  expect(attachment.endsWithConnection).toBe(false);
});
