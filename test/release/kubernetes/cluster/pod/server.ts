// Runs in a test pod. Accepts TCP connections, echoes datagrams, and prints those that start with "log ".
import { createSocket } from "node:dgram";
import { createServer } from "node:net";

for (const port of [5432, 8080, 8081].map((each) => each + Number(process.env.PORT_OFFSET ?? 0))) {
  createServer((socket) =>
    socket
      .on("error", () => {})
      .end("HTTP/1.0 200 OK\r\n\r\n")
      .resume(),
  ).listen(port, "::");
  const udp = createSocket("udp6");
  udp.on("message", (message, sender) => {
    const text = message.toString();
    if (text.startsWith("log ")) process.stdout.write(`${text.slice(4).trim()}\n`);
    else udp.send(message, sender.port, sender.address, () => {});
  });
  udp.bind(port, "::");
}
process.on("SIGTERM", () => process.exit(0));
