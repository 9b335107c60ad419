/** The failures of actions whose dialog was closed. Each is shown on every page until dismissed. */
import { signal } from '@preact/signals';

const failures = signal<readonly string[]>([]);

const without = (message: string): string[] => failures.value.filter((other) => other !== message);

export function reportFailure(message: string): void {
  failures.value = [...without(message), message];
}

export const Failures = () => (
  <>
    {failures.value.map((message) => (
      <p key={message} class="notice failure" role="alert">
        <span>{message}</span>
        <button class="small" onClick={() => (failures.value = without(message))}>
          Dismiss
        </button>
      </p>
    ))}
  </>
);
