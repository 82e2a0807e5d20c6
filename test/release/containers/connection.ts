import type { ContainerPlane } from "./plane.ts";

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

/** The outcome of a connection attempt, as the example's `probe` prints it. */
export type Attempt = "open" | "refused" | "dropped";

/** Source, destination, port and the expected outcome. */
export type Connection = readonly [string, string, number, Attempt];

/** Connects from one example host to another. Throws unless the outcome is the expected one. */
export async function expectConnection(
  plane: ContainerPlane,
  [from, to, port, wanted]: Connection,
): Promise<void> {
  const { output } = await plane.exec(from, ["probe", to, String(port)]);
  if (output.trim() !== wanted)
    throw new Error(`${from} → ${to}:${port} is ${output.trim()}, not ${wanted}`);
}
