import { stateMachineSuite } from '@zkl/consensus/testing';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand } from '@zkl/wire';

const paths = ['/a', '/a/b', '/é', '/missing/child', '/c'];

stateMachineSuite('ZnodeStateMachine', {
  create: () => new ZnodeStateMachine({ snapshotSlotsPerStep: 1 }),
  operations: [
    ...paths.map((path) => encodeCommand({ kind: 'create', path, data: Buffer.from(path), mode: 'persistent' })),
    Buffer.from('not a command'),
    ...paths.map((path) => encodeCommand({ kind: 'set', path, data: Buffer.alloc(300, path), expectedVersion: 0 })),
    ...paths.map((path) => encodeCommand({ kind: 'delete', path, expectedVersion: -1 })),
  ],
  read: (state) => ({ digest: state.digest, zxid: state.appliedZxid, znodes: paths.map((path) => state.get(path)) }),
});
