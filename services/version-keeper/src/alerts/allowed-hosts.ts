const ENTRY = /^([a-z0-9_.-]+|\[[0-9a-f:.]+\])(?::(\d{1,5}))?$/i;

/**
 * Parses a comma-separated list of `HOST` and `HOST:PORT` into the form that URLs use. Returns
 * undefined if an entry is invalid.
 */
export function parseAllowedHosts(text: string): readonly string[] | undefined {
  const hosts: string[] = [];
  for (const entry of text.split(",").map((each) => each.trim())) {
    if (entry === "") continue;
    const match = ENTRY.exec(entry);
    if (match === null || !URL.canParse(`http://${entry}`)) return undefined;
    const { hostname } = new URL(`http://${entry}`);
    hosts.push(match[2] === undefined ? hostname : `${hostname}:${Number(match[2])}`);
  }
  return hosts;
}

/** True if the list allows the URL. An entry without a port allows only the scheme's default port. */
export function isAllowedHost(hosts: readonly string[], url: URL): boolean {
  const port = url.port || (url.protocol === "https:" ? "443" : "80");
  return hosts.includes(url.host) || hosts.includes(`${url.hostname}:${port}`);
}
