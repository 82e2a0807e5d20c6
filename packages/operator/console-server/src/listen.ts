import { once } from "node:events";
import type { AddressInfo, Server } from "node:net";
import { OperatorError, systemCode } from "@ringwall/basics";

/** Starts listening and returns the actual port. Throws OperatorError `usage` if it cannot. */
export async function listen(server: Server, host: string, port: number): Promise<number> {
  // Without a host, Node listens on "::", or on "0.0.0.0" if the kernel has no IPv6.
  server.listen(port, host === "::" ? undefined : host);
  try {
    await once(server, "listening");
  } catch (error) {
    const code = systemCode(error);
    if (code === undefined) throw error;
    if (code === "EADDRINUSE") {
      throw new OperatorError("usage", `port ${port} on ${host} is already in use`, {
        hint: "a console may already be running; port 0 picks a free port",
      });
    }
    throw new OperatorError("usage", `cannot listen on port ${port} of ${host} (${code})`, {
      hint: "use an address of this machine, and a port above 1023",
    });
  }
  // `address()` returns a string only for Unix sockets and pipes, never for TCP.
  return (server.address() as AddressInfo).port;
}
