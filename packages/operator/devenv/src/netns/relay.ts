import { createConnection, createServer, type Server, type Socket } from "node:net";

/** One end of a relay: a Unix socket or a TCP address. */
export type RelayEnd = { readonly path: string } | { readonly host: string; readonly port: number };

/**
 * Forwards connections from `listen` to `target`. A Unix socket path is visible in every network
 * namespace, so two relays joined by one can bridge into an isolated namespace.
 */
export function relay(listen: RelayEnd, target: RelayEnd): Promise<Server> {
  const server = createServer((near) => {
    const far = createConnection(target);
    join(near, far);
    join(far, near);
  });
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen(listen, () => resolve(server));
  });
}

function join(from: Socket, to: Socket): void {
  from.pipe(to);
  from.on("error", () => to.destroy());
  from.once("close", () => to.destroy());
}
