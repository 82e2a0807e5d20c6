const MAX_ANSWER_LENGTH = 500;

/** A refusal by the identity provider. Its message is safe to log. */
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
