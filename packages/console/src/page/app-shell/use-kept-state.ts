import { useState } from 'preact/hooks';

/** State that is kept in the browser's history entry: Back restores it, and a link resets it. */
export function useKeptState<T>(name: string, initial: T): readonly [T, (value: T) => void] {
  const entry = (): Readonly<Record<string, T>> | null => history.state as Record<string, T> | null;
  const [value, setValue] = useState(entry()?.[name] ?? initial);
  const keep = (next: T): void => {
    history.replaceState({ ...entry(), [name]: next }, '');
    setValue(next);
  };
  return [value, keep];
}
