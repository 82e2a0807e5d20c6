import type { Tunnel } from "../kubernetes/tunnel.ts";
import { parseClusterUrl } from "./cluster-url.ts";

/** Opens a tunnel if `url` names a cluster. Throws OperatorError. */
export async function tunnelFor(url: string): Promise<Tunnel | undefined> {
  const address = parseClusterUrl(url);
  // The Kubernetes client takes longer to load than most commands take to run.
  return address && (await import("../kubernetes/tunnel.ts")).Tunnel.open(address);
}

/** Runs `work` with a URL that a NATS client can dial: `url` itself, or that of a tunnel. */
export async function withNatsUrl<T>(url: string, work: (url: string) => Promise<T>): Promise<T> {
  using tunnel = await tunnelFor(url);
  return await work(tunnel?.url ?? url);
}
