import { writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join, relative } from "node:path";
import { OperatorError, systemCode } from "@ringwall/basics";
import { formatServerConfig } from "@ringwall/keys";

/** Throws OperatorError if the port is in use or needs more privileges. */
export async function checkPort(host: string, port: number): Promise<void> {
  const probe = createServer();
  try {
    await new Promise<void>((resolve, reject) => {
      probe.once("error", reject);
      probe.listen(port, host, resolve);
    });
  } catch (error) {
    switch (systemCode(error)) {
      case "EADDRINUSE":
        throw new OperatorError(
          "refused",
          `port ${port} is in use, perhaps by another NATS or \`dev\``,
          {
            hint: `stop it, or choose another port: --port ${port + 1}`,
          },
        );
      case "EACCES":
        throw new OperatorError("denied", `port ${port} is a privileged port`, {
          hint: "choose a port above 1023 with --port",
        });
      default:
        throw error;
    }
  }
  await new Promise((resolve) => probe.close(resolve));
}

/** Writes nats.conf and returns its path. */
export async function writeNatsConfiguration(
  directory: string,
  options: {
    readonly host: string;
    readonly port: number;
    readonly storeDir: string;
    /** Folder of the server's keys. */
    readonly keys: string;
  },
): Promise<string> {
  const file = join(directory, "nats.conf");
  const config = formatServerConfig({
    name: "ringwall-dev",
    listen: `${options.host}:${options.port}`,
    storeDir: options.storeDir,
    keysDir: options.keys,
    includeDir: relative(directory, options.keys),
  });
  await writeFile(file, config);
  return file;
}
