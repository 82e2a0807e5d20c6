// Runs in a test pod. Looks up each argument with the C library, and at once sends a single datagram
// to each address. Prints the addresses that echoed it, or the look-up's error code.
import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { once } from "node:events";

const [waitMs, ...names] = process.argv.slice(1);

async function reach(address: string): Promise<string[]> {
  const socket = createSocket(address.includes(":") ? "udp6" : "udp4").unref();
  socket.send("hello", 8080, address);
  const timeout = new Promise<string[]>((resolve) => setTimeout(resolve, Number(waitMs), []));
  return Promise.race([once(socket, "message").then(() => [address]), timeout]);
}

const results = await Promise.all(
  names.map((name) =>
    lookup(name, { all: true }).then(
      async (found) => (await Promise.all(found.map(({ address }) => reach(address)))).flat(),
      ({ code }) => [code],
    ),
  ),
);
process.stdout.write(`${JSON.stringify(results.flat().sort())}\n`, () => process.exit(0));
