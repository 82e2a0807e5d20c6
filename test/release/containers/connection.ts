import type { ContainerPlane } from "./plane.ts";

const ATTEMPT_MS = 1500;

/**
 * Listens on ports inside a service's container until the container ends. Resolves once every port
 * accepts connections.
 */
export async function listenIn(
  plane: ContainerPlane,
  service: string,
  ports: readonly number[],
): Promise<void> {
  const script = `const listen = (port) => new Promise((resolve) =>
      require("node:net").createServer((socket) => socket.end()).listen(port, resolve));
    Promise.all(${JSON.stringify(ports)}.map(listen)).then(() => console.log("listening"));`;
  // The server stays in the background; the command ends with its first line of output.
  const command = '{ node -e "$0" 2>&1 & } | head -n 1';
  const { stdout } = await plane.exec(service, ["sh", "-c", command, script]);
  if (stdout.trim() !== "listening") {
    throw new Error(`could not listen in ${service}: ${stdout.trim()}`);
  }
}

/** The outcome of a connection attempt. "silent" means that it timed out. */
export type Attempt = "open" | "refused" | "silent";

/** Connects from a service's container to an address. */
export async function connectFrom(
  plane: ContainerPlane,
  service: string,
  host: string,
  port: number,
): Promise<Attempt> {
  const script = `const socket = require("node:net").connect(${port}, ${JSON.stringify(host)});
    const end = (word) => { console.log(word); process.exit(0); };
    socket.on("connect", () => end("open"));
    socket.on("error", () => end("refused"));
    setTimeout(() => end("silent"), ${ATTEMPT_MS});`;
  const { exitCode, stdout, stderr } = await plane.exec(service, ["node", "-e", script]);
  const word = stdout.trim();
  if (exitCode !== 0 || (word !== "open" && word !== "refused" && word !== "silent")) {
    throw new Error(`no connection could be tried from ${service}: ${stderr.trim() || word}`);
  }
  return word;
}
