/** Derives the types of options' values from their flags, as commander names and parses them. */

type CamelCase<Text> = Text extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Text & string;

type FirstWord<Text> = Text extends `${infer Word} ${string}` ? Word : Text;

/** `-E, --exit-code <n>` has the name `exitCode`, `--no-color` has `color`, and `-R` has `R`. */
type Name<Flags> = Flags extends `${string}--${infer Long}`
  ? CamelCase<FirstWord<Long extends `no-${infer Positive}` ? Positive : Long>>
  : Flags extends `-${infer Short}`
    ? FirstWord<Short>
    : never;

type Argument<Option> = Option extends { parse: (...args: never[]) => infer Parsed } ? Parsed : string;

/** Optional and variadic arguments, such as `[n]` and `<names...>`, are not supported. */
type Value<Option> = Option extends { flags: `${string} <${string}` } ? Argument<Option> : boolean;

/**
 * The values of these options. One that was not given is absent, except that a negated flag is then
 * true. The definitions need `as const`: flags of the type `string` yield no property.
 */
export type OptionValues<Options extends readonly { readonly flags: string }[]> = {
  readonly [Option in Options[number] as Name<Option['flags']>]?: Value<Option>;
};
