import type { Checker } from './checker.js';

type HookName = Exclude<keyof Checker, 'name'>;

/** The hooks of several checkers as one function per hook. */
export type CheckerHooks = Required<Pick<Checker, HookName>>;

/**
 * Combines checkers, so that an event calls only those that have its hook. Looking up every hook on
 * every checker for each event would cost a tenth of a run.
 */
export function hooksOf(checkers: readonly Checker[]): CheckerHooks {
  const combine = <K extends HookName>(name: K): CheckerHooks[K] => {
    type Hook = (a: unknown, b: unknown, c: unknown) => void;
    const hooks = checkers.flatMap((checker) => (checker[name] as Hook | undefined)?.bind(checker) ?? []);
    const callAll: Hook = (a, b, c) => {
      for (const hook of hooks) hook(a, b, c);
    };
    return callAll as CheckerHooks[K];
  };
  return {
    onBackupRestored: combine('onBackupRestored'),
    onStart: combine('onStart'),
    onTurn: combine('onTurn'),
    onStatus: combine('onStatus'),
    onProposed: combine('onProposed'),
    onCommitted: combine('onCommitted'),
    onApply: combine('onApply'),
    onRestored: combine('onRestored'),
    onDurable: combine('onDurable'),
    onTruncated: combine('onTruncated'),
    onHardState: combine('onHardState'),
    onReadServed: combine('onReadServed'),
    onChangeEnded: combine('onChangeEnded'),
    onWiped: combine('onWiped'),
    onHealed: combine('onHealed'),
  };
}
