// Runs in a test pod. Answers TCP and UDP on port 8080 with $VERSION. It ignores SIGTERM, and so serves
// until its grace period ends, as a pod with a preStop delay does.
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
// On SIGHUP, it ends once no node sends it calls any more. Only datagrams count, because probes use TCP.
process.on("SIGHUP", () => {
  const quiet = setTimeout(() => process.exit(), 3000);
  udp.on("message", () => quiet.refresh());
});
