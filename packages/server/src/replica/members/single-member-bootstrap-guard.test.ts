import { expect, it } from 'vitest';
import { resolveOptions } from '../../options/resolve-options.ts';
import { loneBootstrapError } from './single-member-bootstrap-guard.ts';

it.each([
  [{}, [1, 2, 3], true],
  [{ initialClusterState: 'always' }, [1, 2], true],
  // A removed server would start an empty cluster at an address that clients may still use.
  [{}, [2], true],
  [{}, [1], false],
  [{}, [], false],
  [{ initialClusterState: 'existing' }, [1, 2, 3], false],
  [{ serverId: 1, members: '1=localhost:7001,2=localhost:7002' }, [1, 2, 3], false],
] as const)('a server with the options %j and the logged members %j must not run: %s', (input, ids, isRefused) => {
  expect(loneBootstrapError(resolveOptions(input), ids)?.code).toBe(isRefused ? 'CONFIGURATION' : undefined);
});
