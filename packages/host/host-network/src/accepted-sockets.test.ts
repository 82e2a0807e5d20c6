import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { acceptedSockets } from "./listening-ports.ts";

it.each(["127.0.0.1", undefined])("lists the server's end of a connection to %s", async (host) => {
  // Without a host, the server has an IPv6 socket if it can, and sees IPv4-mapped addresses.
  const server = createServer().listen(0, host);
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const client = connect({ port, host: "127.0.0.1", localAddress: "127.0.0.2" });
  onTestFinished(() => void client.destroy());
  await Promise.all([once(client, "connect"), once(server, "connection")]);
  const found = (await acceptedSockets()).filter(
    (each) => each.port === port || each.sourcePort === port,
  );
  expect(found).toEqual([
    { address: "127.0.0.1", port, source: "127.0.0.2", sourcePort: client.localPort },
  ]);
});
