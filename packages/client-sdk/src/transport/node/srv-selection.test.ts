import { expect, it, vi } from 'vitest';
import { SrvSelector } from './srv-selection.ts';

const target = (name: string, priority = 0, weight = 0) => ({ name, port: 1, priority, weight });

it('gives each server its turn before one has it again', () => {
  const turns = new SrvSelector();
  const targets = [target('a'), target('b'), target('c')];
  const round = () => targets.map(() => turns.next(targets, 0)?.name).sort();
  expect(round()).toEqual(['a', 'b', 'c']);
  expect(round()).toEqual(['a', 'b', 'c']);
});

it('takes the next priority when all of the lowest had their turn, and begins anew after a while', () => {
  const turns = new SrvSelector();
  const targets = [target('spare', 2), target('a', 1), target('b', 1)];
  const first = [turns.next(targets, 0)?.name, turns.next(targets, 0)?.name].sort();
  expect([...first, turns.next(targets, 0)?.name]).toEqual(['a', 'b', 'spare']);
  expect(turns.next(targets, 60_000)?.name).not.toBe('spare');
});

it('chooses by weight', () => {
  const targets = [target('light', 0, 10), target('heavy', 0, 90)];
  using random = vi.spyOn(Math, 'random');
  const chosen = (value: number) => {
    random.mockReturnValue(value);
    return new SrvSelector().next(targets, 0)?.name;
  };
  expect([chosen(0), chosen(0.09), chosen(0.12), chosen(0.999)]).toEqual(['light', 'light', 'heavy', 'heavy']);
});

it('has nobody to choose where there is nobody', () => {
  expect(new SrvSelector().next([], 0)).toBeUndefined();
});
