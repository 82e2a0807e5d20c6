const MAX_ANSWER_LENGTH = 500;
const MAX_VALUE_LENGTH = 200;

/** A refusal by the identity provider, or a failure to reach it. Its message is safe to log. */
export class ProviderError extends Error {}

/** The fields of an OAuth error response. */
export interface ErrorAnswer {
  readonly error?: unknown;
  readonly error_description?: unknown;
}

/** Formats an error response as one line. Removes `secrets`, because providers quote requests. */
export function describeAnswer(
  { error, error_description: description }: ErrorAnswer,
  secrets: readonly string[],
): string {
  let text = typeof error === "string" ? `"${error}"` : "with an error";
  if (typeof description === "string") text += `: ${description}`;
  const spellings = secrets.flatMap((secret) => [
    secret,
    encodeURIComponent(secret),
    new URLSearchParams({ "": secret }).toString().slice(1),
  ]);
  // Longest first, so that a short value cannot break up a longer one that contains it.
  for (const secret of spellings.filter(Boolean).sort((a, b) => b.length - a.length))
    text = text.replaceAll(secret, "[redacted]");
  return `the provider answered ${text.replaceAll(/[\s\p{C}]+/gu, " ").slice(0, MAX_ANSWER_LENGTH)}`;
}

/** Quotes a provider's value for the log: cut to a bounded length, with invisible characters escaped. */
export function quoteValue(value: string): string {
  const cut = value.length > MAX_VALUE_LENGTH ? `${value.slice(0, MAX_VALUE_LENGTH)}…` : value;
  return JSON.stringify(cut).replaceAll(
    /[\p{C}\p{Zl}\p{Zp}]/gu,
    (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`,
  );
}
