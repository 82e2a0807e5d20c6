import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { eventually } from "@ringwall/testkit";
import { ROOT } from "../../../support/plane/paths.ts";

const PACKAGE = join(ROOT, "node_modules/.cache/ringwall/alertmanager");
/** Debian's build reads its templates from /usr/share, so it runs in a mount namespace of its own. */
const LAUNCH =
  'mount --bind "$0/usr/share" /usr/share && exec "$0/usr/bin/prometheus-alertmanager" "$@"';

/** An alert as Alertmanager lists it. */
export interface ActiveAlert {
  readonly labels: Readonly<Record<string, string>>;
  readonly startsAt: string;
  readonly endsAt: string;
}

/** Debian's Alertmanager on loopback, without clustering, and with a resolve time-out of 1 s. */
export class Alertmanager implements AsyncDisposable {
  readonly host: string;
  readonly #directory: string;
  #child: ChildProcess | undefined;

  constructor(directory: string, port: number) {
    this.#directory = directory;
    this.host = `127.0.0.1:${port}`;
  }

  /** Starts the server and waits until it answers. The first use downloads it. */
  async start(): Promise<void> {
    const script = join(import.meta.dirname, "fetch-alertmanager.sh");
    if (!existsSync(PACKAGE)) await promisify(execFile)(script, [PACKAGE]);
    const file = join(this.#directory, "alertmanager.yml");
    const routing = { route: { receiver: "none" }, receivers: [{ name: "none" }] };
    await writeFile(file, JSON.stringify({ global: { resolve_timeout: "1s" }, ...routing }));
    const flags = [
      `--config.file=${file}`,
      `--storage.path=${join(this.#directory, "data")}`,
      `--web.listen-address=${this.host}`,
      "--cluster.listen-address=",
      "--log.level=error",
    ];
    const args = ["--map-root-user", "--mount", "sh", "-c", LAUNCH, PACKAGE, ...flags];
    this.#child = spawn("unshare", args, { stdio: ["ignore", "ignore", "inherit"] });
    await eventually("Alertmanager", () => this.active("").catch(String), Array.isArray, 60_000);
  }

  /** Returns the unresolved alerts with a name. */
  async active(name: string): Promise<ActiveAlert[]> {
    const response = await fetch(`http://${this.host}/api/v2/alerts`);
    return ((await response.json()) as ActiveAlert[]).filter(
      ({ labels }) => labels.alertname === name,
    );
  }

  async kill(): Promise<void> {
    if (this.#child?.kill("SIGKILL")) await once(this.#child, "exit");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
