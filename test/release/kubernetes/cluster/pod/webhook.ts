// Runs in a test pod. An admission webhook that admits everything, with a warning that shows it was called.
import { createServer } from "node:https";
import { text } from "node:stream/consumers";

createServer({ key: process.env.PEM, cert: process.env.PEM }, async (incoming, outgoing) => {
  const { apiVersion, kind, request } = JSON.parse(await text(incoming));
  const response = { uid: request.uid, allowed: true, warnings: ["admitted by the test webhook"] };
  outgoing.setHeader("content-type", "application/json");
  outgoing.end(JSON.stringify({ apiVersion, kind, response }));
}).listen(8443, "::");
process.on("SIGTERM", () => process.exit(0));
