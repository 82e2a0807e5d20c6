/** See proxy.mjs. */
export function proxyFor(
  url: string,
  environment: Readonly<Record<string, string | undefined>>,
): string | undefined;
