import { asCaller, type Command } from '@zkl/wire';
import { LEVEL_OF_KEPT_QUOTAS } from '@zkl/wire/internal';
import { describe, expect, it } from 'vitest';
import { bytesOf, encodeWrite, Feeder, type Write } from '../testing/block-feeder.ts';
import { codeOf, codesOf, create, digestAfter, isThere, remove, removeAll } from '../testing/shorthands.ts';

const limit = (path: string) => ({ kind: 'setQuota', path, quota: { countHard: 9 } }) as const;
const transaction = (branches: object) =>
  ({ kind: 'transaction', compares: [], then: [], else: [], ...branches }) as const;
const WRITE_ID = { clientId: 'c', requestId: 1, answeredThrough: 0 };

/** The znode /a/q has a quota, and its sibling /a/b has none. */
function withQuota(level = LEVEL_OF_KEPT_QUOTAS, limits = {}) {
  const feeder = new Feeder({ limits });
  feeder.raiseLevel(level);
  for (const path of ['/a', '/a/b', '/a/q']) feeder.create(path);
  feeder.apply(limit('/a/q'));
  const marked = (command: Command, tags: Partial<Write> = {}) =>
    feeder.applyAll([{ command, keepsQuotas: true, ...tags }])[0]!;
  return { feeder, marked };
}

describe('a marked delete', () => {
  it.each([remove('/a/q'), removeAll('/a/q'), removeAll('/a')])(
    '$kind of $path fails, and changes nothing',
    async (command) => {
      const { feeder, marked } = withQuota();
      const unchanged = await digestAfter(feeder, 1);
      expect(marked(command)).toMatchObject({ code: 'NO_AUTH', path: command.path });
      expect(feeder.machine.digest).toBe(unchanged);
      expect(codeOf(feeder.apply(command))).toMatch(/^deleted/);
    },
  );

  it('deletes below and beside a quota', () => {
    const { feeder, marked } = withQuota();
    for (const path of ['/a/q/x', '/a/q/y', '/a/q/y/z']) feeder.create(path);
    const results = [remove('/a/q'), remove('/a/q/x'), removeAll('/a/q/y'), remove('/a/b')].map((one) => marked(one));
    expect(results.map(codeOf)).toEqual(['NOT_EMPTY', 'deleted', 'deletedRecursive', 'deleted']);
  });

  it('is refused for its quota even if the subtree is too large', () => {
    const { feeder, marked } = withQuota(LEVEL_OF_KEPT_QUOTAS, { recursiveNodesMax: 1 });
    feeder.create('/a/q/x');
    expect(codeOf(marked(removeAll('/a/q')))).toBe('NO_AUTH');
  });

  it.each(['then', 'else'])('fails a transaction that recreates the znode in its branch %s', (branch) => {
    const { feeder, marked } = withQuota();
    const compares = [{ path: '/a', target: 'exists', operator: '=', operand: branch === 'then' }];
    const result = marked(transaction({ compares, [branch]: [remove('/a/b'), remove('/a/q'), create('/a/q')] }));
    expect(codesOf(result)).toEqual(['ok', 'NO_AUTH', 'RUNTIME_INCONSISTENCY']);
    expect(isThere(feeder, '/a/b')).toBe(true);
  });

  it('is refused with a caller, and with a guard', () => {
    const { feeder, marked } = withQuota();
    const named = asCaller(
      bytesOf('app'),
      encodeWrite({ command: remove('/a/q'), writeId: WRITE_ID, keepsQuotas: true }),
    );
    expect(feeder.applyBytes([named]).map(codeOf)).toEqual(['NO_AUTH']);
    expect(codeOf(marked(remove('/a/q'), { session: feeder.open(), guard: { attachment: 0, authIds: [] } }))).toBe(
      'NO_AUTH',
    );
  });

  it('keeps its result for a retry, although the path has since got a quota', () => {
    const { feeder, marked } = withQuota();
    const first = marked(remove('/a/b'), { writeId: WRITE_ID });
    feeder.create('/a/b');
    feeder.apply(limit('/a/b'));
    expect([codeOf(first), marked(remove('/a/b'), { writeId: WRITE_ID })]).toEqual(['deleted', first]);
  });

  it('is malformed below its feature level, as for a release that does not know the mark', () => {
    const { marked } = withQuota(LEVEL_OF_KEPT_QUOTAS - 1);
    expect(codeOf(marked(remove('/a/b')))).toBe('MARSHALLING_ERROR');
  });
});

describe('a marked setQuota', () => {
  it('limits a persistent znode', () => {
    const { feeder, marked } = withQuota();
    expect(codeOf(marked({ ...limit('/a/b'), quota: { countHard: 1 } }))).toBe('quotaSet');
    expect(codeOf(feeder.apply(create('/a/b/x')))).toBe('QUOTA_EXCEEDED');
  });

  it.each([true, false])('keeps an emptied container from a reap that was already proposed: %s', (keepsQuotas) => {
    const { feeder, marked } = withQuota();
    feeder.make('/c', 'container');
    feeder.create('/c/x');
    feeder.delete('/c/x');
    const nodes = feeder.machine.emptyContainers(9);
    marked(limit('/c'), { keepsQuotas });
    expect(feeder.machine.emptyContainers(9)).toHaveLength(keepsQuotas ? 0 : 1);
    feeder.apply({ kind: 'reap', nodes });
    expect(isThere(feeder, '/c')).toBe(keepsQuotas);
  });

  it.each(['ephemeral', 'ttl'] as const)('refuses a znode of the mode %s, but removes its earlier quota', (mode) => {
    const { feeder, marked } = withQuota();
    feeder.make('/t', mode, feeder.open());
    expect(codeOf(marked(limit('/t')))).toBe('BAD_ARGUMENTS');
    expect(codeOf(feeder.apply(limit('/t')))).toBe('quotaSet');
    expect(codeOf(marked({ ...limit('/t'), quota: null }))).toBe('quotaSet');
  });
});
