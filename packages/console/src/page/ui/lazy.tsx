import { signal } from '@preact/signals';
import type { ComponentType } from 'preact';
import { Empty } from './empty-state.tsx';

/** How long after its definition a lazy component is loaded even if nothing shows it. */
const PRELOAD_DELAY_MS = 2_000;

/**
 * A component whose script is not part of the first view. The script is also loaded in the
 * background, because the server may be down or upgraded by the time it is needed.
 */
export function lazy<Props extends object>(load: () => Promise<ComponentType<Props>>): ComponentType<Props> {
  const state = signal<ComponentType<Props> | 'failed' | undefined>(undefined);
  let loading: Promise<unknown> | undefined;
  const start = (): void => {
    loading ??= load().then(
      (component) => (state.value = component),
      () => (state.value = 'failed'),
    );
  };
  setTimeout(start, PRELOAD_DELAY_MS);
  return (props) => {
    start();
    const View = state.value;
    if (View === undefined) return null;
    if (View !== 'failed') return <View {...props} />;
    return (
      <Empty title="This part of the console could not be loaded">
        The server was unreachable, or runs a different version. Reload the page.
      </Empty>
    );
  };
}
