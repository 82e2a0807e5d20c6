import { BusError } from "../errors.ts";

/** The longest delay that a Node timer supports. A timer with a longer one fires immediately. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

/** A parser for an option's value. */
interface ValueParser<Value> {
  /** A description of the allowed values, for error messages. */
  readonly allowed: string;
  /** Parses the text. Returns undefined if it is invalid. */
  readonly read: (text: string) => Value | undefined;
}

/** An option's definition, before its environment variable is derived from its key. */
interface OptionSpec<Value> extends ValueParser<Value> {
  /** The text that is parsed if neither the flag nor the variable is set. */
  readonly default: string;
  /** One line for `--help`. */
  readonly help: string;
  /** Overrides the environment variable name that is derived from the key. */
  readonly variable?: string;
}

/** A complete option definition. */
interface OwnOption<Value> extends OptionSpec<Value> {
  /** The environment variable that sets the option. */
  readonly variable: string;
}

/** The options of one service by key; the flag is `--<key>` in kebab-case. */
export type OwnOptions<Own extends object> = {
  readonly [Key in keyof Own]-?: OwnOption<Own[Key]>;
};

/** The parsed values of a service's own options. */
export type OwnValues<Options> = Options extends OwnOptions<infer Own extends object> ? Own : never;

/**
 * Defines a service's options. Each environment variable is `prefix` plus the key in upper snake
 * case.
 */
export function ownOptions<Own extends object>(
  prefix: string,
  options: { readonly [Key in keyof Own]: OptionSpec<Own[Key]> },
): OwnOptions<Own> {
  const named = Object.entries<OptionSpec<unknown>>(options).map(([key, option]) => {
    const variable = `${prefix}${kebab(key).replaceAll("-", "_").toUpperCase()}`;
    return [key, { variable, ...option }];
  });
  return Object.fromEntries(named) as OwnOptions<Own>; // The keys are unchanged.
}

/** Returns the options' default values. */
export function defaultsOf<Own extends object>(own: OwnOptions<Own>): Own {
  return parseOptions(own, {}, {});
}

/** Inclusive minimum and maximum. */
interface Limits {
  /** Default 0. */
  readonly least?: number;
  readonly most?: number;
}

/** Defines a non-negative integer option. */
export function count(
  fallback: number,
  { least = 0, most = Number.MAX_SAFE_INTEGER }: Limits,
  help: string,
): OptionSpec<number> {
  return { default: String(fallback), help, ...wholeNumber(least, most) };
}

/** Defines a duration option in milliseconds. The default maximum is Node's longest timer delay. */
export function ms(
  fallback: number,
  { least = 0, most = LONGEST_TIMER_MS }: Limits,
  help: string,
): OptionSpec<number> {
  const { allowed, read } = wholeNumber(least, most);
  return { default: String(fallback), help, allowed: `${allowed}, in ms`, read };
}

/** Defines an option that takes one of a fixed set of words. */
export function choice<Choice extends string>(
  fallback: NoInfer<Choice>,
  choices: readonly Choice[],
  help: string,
): OptionSpec<Choice> {
  const read = (text: string) => choices.find((word) => word === text);
  return { default: fallback, help, allowed: choices.join(" or "), read };
}

/** Defines a free-form string option, such as a name, a path or a list that the service parses. */
export function text(fallback: string, help: string): OptionSpec<string> {
  return { default: fallback, help, allowed: "a string", read: (given) => given };
}

/** Defines a name option: up to `most` characters of `[a-z0-9-]`, starting with a letter. */
export function word(fallback: string, most: number, help: string): OptionSpec<string> {
  const pattern = new RegExp(`^[a-z][a-z0-9-]{0,${most - 1}}$`);
  const allowed = `1 to ${most} of [a-z0-9-], beginning with a letter`;
  return { default: fallback, help, allowed, read: (given) => pattern.exec(given)?.[0] };
}

/** Returns a parser that accepts only digits: no sign, fraction, exponent or unit. */
function wholeNumber(least: number, most: number): ValueParser<number> {
  const end = most === Number.MAX_SAFE_INTEGER ? "" : ` to ${most}`;
  return {
    allowed: `a whole number from ${least}${end}`,
    read: (given) => {
      const value = /^\d{1,16}$/.test(given) ? Number(given) : Number.NaN;
      return value >= least && value <= most ? value : undefined;
    },
  };
}

/**
 * Parses options from flags and environment. Throws BusError `invalid-option`, naming the flag or
 * variable with the invalid value, and the allowed values.
 */
export function parseOptions<Own extends object>(
  own: OwnOptions<Own>,
  flags: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): Own {
  const values = Object.entries<OwnOption<unknown>>(own).map(([key, option]) => {
    const flag = flags[kebab(key)];
    const isFlag = typeof flag === "string";
    const given = isFlag ? flag : (environment[option.variable] ?? option.default);
    const value = option.read(given);
    if (value === undefined) {
      const name = isFlag ? `--${kebab(key)}` : option.variable;
      throw new BusError("invalid-option", `${name} is "${given}"; it must be ${option.allowed}`);
    }
    return [key, value];
  });
  // Every key of Own has an option, whose reader gives the key's type.
  return Object.fromEntries(values) as Own;
}

/** Converts a camelCase key to its flag name, without the leading dashes. */
export function kebab(key: string): string {
  return key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
