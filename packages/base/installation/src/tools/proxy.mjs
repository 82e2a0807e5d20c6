// Reads the proxy variables as Go's programs do, kubectl among them. Plain JavaScript, because it runs
// before any dependency is installed.
import { BlockList, isIP } from "node:net";

/** Returns the URL of the proxy for a request, or undefined if it goes directly. */
export function proxyFor(url, environment) {
  const { protocol, hostname, port } = new URL(url);
  const read = (name) => environment[name] || environment[name.toLowerCase()] || "";
  const proxy = read(protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY");
  const host = hostname.replace(/^\[|\]$/g, "");
  const exceptions = `localhost,127.0.0.0/8,::1,${read("NO_PROXY")}`.toLowerCase().split(/[\s,]+/);
  const dialled = port || (protocol === "https:" ? "443" : "80");
  if (proxy === "" || exceptions.some((entry) => covers(entry, host, dialled))) return undefined;
  return proxy.includes("://") ? proxy : `http://${proxy}`;
}

/** An entry is `*`, an address, a prefix or a domain, and may have a port. */
function covers(entry, host, port) {
  if (entry === "*") return true;
  const [, bracketed, plain, wantedPort] = /^(?:\[(.*)\]|([^:]*))(?::(\d+))?$/.exec(entry) ?? [];
  const [name, length] = (bracketed ?? plain ?? entry).split("/");
  if (name === "" || (wantedPort ?? port) !== port) return false;
  const version = isIP(name);
  if (version === 0) {
    const domain = name.replace(/^\*/, "");
    return domain.startsWith(".") ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`);
  }
  const bits = version === 4 ? 32 : 128;
  if (isIP(host) !== version || !/^\d+$/.test(length ?? "0") || Number(length) > bits) return false;
  const prefix = new BlockList();
  prefix.addSubnet(name, Number(length ?? bits), `ipv${version}`);
  return prefix.check(host, `ipv${version}`);
}
