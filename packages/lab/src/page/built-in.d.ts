/** What tools/lab/build-page.ts puts into the page. */
declare const BUILT_IN: {
  /** The texts of the stories, by name. */
  readonly stories: Readonly<Record<string, string>>;
  /** Where the documentation is, if it is hosted beside the page. */
  readonly docsUrl?: string;
};
