import { useEffect, useState } from 'preact/hooks';

/** How long typing must pause before the server is asked. */
const PAUSE_MS = 250;

export function SearchField({
  label,
  initial,
  onSearch,
}: {
  readonly label: string;
  readonly initial: string;
  readonly onSearch: (text: string) => void;
}) {
  const [text, setText] = useState(initial);
  useEffect(() => {
    const timer = setTimeout(() => onSearch(text.trim()), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      maxLength={256}
      value={text}
      onInput={(event) => setText(event.currentTarget.value)}
    />
  );
}
