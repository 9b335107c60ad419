import ts from 'typescript';
import { expect, it } from 'vitest';
import { sourcesOf } from './one-package/entries.ts';
import { publicPackages } from './packages.ts';

/** Others implement these interfaces and zkl closes them, so a new member would break that code. */
const PORTS = [
  'DiskFile',
  'Link',
  'LogStore',
  'OtherListener',
  'PeerTransportCluster',
  'SnapshotReader',
  'StateSnapshot',
];

it('await using works for every exported type that has a close', { timeout: 120_000 }, () => {
  const entries = [...sourcesOf(publicPackages())].flatMap(([name, file]) => (name.includes('internal') ? [] : file));
  const program = ts.createProgram(entries, {
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ESNext,
    customConditions: ['@zkl/source'],
    types: [],
  });
  const checker = program.getTypeChecker();
  const closable = entries
    .flatMap((file) => checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!))
    .map((symbol) => ({ name: symbol.name, type: checker.getDeclaredTypeOfSymbol(symbol) }))
    .filter(({ type }) => type.getProperty('close') !== undefined);
  const lacking = closable.filter(
    ({ type }) => !type.getProperties().some(({ name }) => /^__@(asyncD|d)ispose@/.test(name)),
  );
  expect(closable.map(({ name }) => name)).toEqual(expect.arrayContaining(['Watch', 'FileLogStore', 'TestCluster']));
  expect([...new Set(lacking.map(({ name }) => name))].sort()).toEqual(PORTS);
});
