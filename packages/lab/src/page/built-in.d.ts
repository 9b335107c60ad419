/** The data that tools/lab/build-page.ts embeds in the page. */
declare const BUILT_IN: {
  /** The texts of the scenario tests, by name. */
  readonly stories: Readonly<Record<string, string>>;
  /** Where the documentation is, if it is hosted beside the page. */
  readonly docsUrl?: string;
};
