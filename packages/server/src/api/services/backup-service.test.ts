import { create } from '@bufbuild/protobuf';
import { createContextValues, type HandlerContext } from '@connectrpc/connect';
import { ReadLogRequestSchema } from '@zkl/protocol';
import { expect, it } from 'vitest';
import { TestLog } from '../../testing/test-backups.ts';
import { backupService, type BackupServiceDependencies } from './backup-service.ts';

it('a page of the log has the digest of its last block, although writes are applied meanwhile', async () => {
  const log = new TestLog(1).add().add().add();
  const state = log.stateAt(1);
  const applyNext = () => Promise.resolve(state.apply(log.blocks[state.appliedZxid.counter]!));
  const copySource = {
    read: (_: unknown, { counter }: { counter: number }) => applyNext().then(() => log.blocks.slice(0, counter)),
    pace: () => Promise.resolve(),
  };
  const service = backupService({
    unary: { state, closedTo: () => undefined, read: applyNext },
    node: { copySource },
    coordination: { rollbacks: { isLost: () => false } },
  } as unknown as BackupServiceDependencies);
  const page = await service.readLog(create(ReadLogRequestSchema), { values: createContextValues() } as HandlerContext);
  expect([page.digest, state.digest]).toEqual([log.stateAt(2).digest, log.stateAt(3).digest]);
});
