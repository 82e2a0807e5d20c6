/** The definitions of domain and interface patterns. */

/** Returns the rendered form of a domain: lower case, without a final dot. */
export function domainText(domain: string): string {
  return labelsOf(domain).join(".");
}

/** Compares label by label from the right. A leading `*` stands for one or more labels. */
export function domainCovers(pattern: string, name: string): boolean {
  const [wanted, given] = [labelsOf(pattern).reverse(), labelsOf(name).reverse()];
  const hasLength =
    wanted.at(-1) === "*" ? given.length >= wanted.length : given.length === wanted.length;
  return hasLength && wanted.every((label, at) => label === "*" || label === given[at]);
}

/** A final `*` stands for any number of characters. Case matters. */
export function interfaceCovers(pattern: string, name: string): boolean {
  const star = pattern.indexOf("*");
  return pattern === (star < 0 ? name : `${name.slice(0, star)}*`);
}

function labelsOf(domain: string): string[] {
  return domain.toLowerCase().match(/[^.]+/g) ?? [];
}
