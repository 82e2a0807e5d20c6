// Runs in a test pod. Answers TCP and UDP on port 8080 with $VERSION. It ignores SIGTERM, and so serves
// until its grace period ends, as a pod with a preStop delay does, or until SIGHUP.
import { createSocket } from "node:dgram";
import { createServer } from "node:net";

const version = process.env.VERSION ?? "";
const udp = createSocket("udp6");
udp.on("message", (_, sender) => udp.send(version, sender.port, sender.address, () => {}));
udp.bind(8080, "::", () => {
  createServer((socket) =>
    socket
      .on("error", () => {})
      .end(version)
      .resume(),
  ).listen(8080, "::");
});
process.on("SIGTERM", () => {});
process.on("SIGHUP", () => process.exit());
