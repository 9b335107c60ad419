import type { ComponentChildren } from 'preact';

/** Takes the place of content that is missing or failed to load. */
export const Empty = ({ title, children }: { readonly title: string; readonly children?: ComponentChildren }) => (
  <div class="empty">
    <b>{title}</b>
    <p>{children}</p>
  </div>
);
