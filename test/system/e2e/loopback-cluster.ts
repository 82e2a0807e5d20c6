import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { installBlock, loopbackAddress, ServerShell } from "./server-shell.ts";

const PORT = 14_222;
const WAIT_MS = 180_000;

/** A check in the output of `doctor --json`. */
export interface DoctorCheck {
  readonly subject: string;
  readonly verdict: string;
  readonly found: string;
  readonly todo: string;
}

/** Three servers on loopback addresses, from the folders of `server init --cluster`. D and E are spare. */
export class LoopbackCluster implements AsyncDisposable {
  readonly hosts = {
    A: loopbackAddress(),
    B: loopbackAddress(),
    C: loopbackAddress(),
    D: loopbackAddress(),
    E: loopbackAddress(),
  };
  readonly shell = new ServerShell(
    Object.fromEntries(Object.entries(this.hosts).map(([name, host]) => [name, `${host}:${PORT}`])),
  );
  readonly directory = join(this.shell.home, "ringwall-cluster");
  readonly #running = new Map<string, () => Promise<void>>();

  /** Writes the folders. Starts nothing. */
  async install(): Promise<void> {
    await this.must(`${installBlock("cluster-init").trim()} --no-systemd`);
  }

  startNats(host: string): void {
    this.#start(
      host,
      "nats",
      'PATH="$PWD/bin:$PATH" nats-server --config nats.conf --pid nats.pid',
    );
  }

  /** `variables` are shell words such as `NAME=value`. */
  startServices(host: string, variables = ""): void {
    this.#start(host, "services", `env $(cat control-plane.env) ${variables} ringwall serve`);
  }

  /** Kills a server's processes. */
  async kill(host: string, parts: readonly string[] = ["nats", "services"]): Promise<void> {
    for (const part of parts) await this.#running.get(`${host} ${part}`)?.();
  }

  /** Shuts a server's NATS down in good order, so that its next start trusts the store. */
  async stopNats(host: string): Promise<void> {
    const pid = await this.must(`cat "${join(this.directory, host)}/nats.pid"`);
    await this.must(`kill -INT ${pid}`);
    await this.retry(`! kill -0 ${pid}`);
  }

  /** Runs a script and returns its stdout. Throws unless it exits with 0. */
  async must(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.shell.run(script);
    if (code !== 0) throw new Error(`${script} ended with ${code}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Repeats a script until it succeeds. */
  async retry(script: string): Promise<void> {
    await eventually(
      script,
      () => this.shell.run(script),
      ({ code }) => code === 0,
      WAIT_MS,
    );
  }

  /** Returns the checks of `doctor` that did not pass, except those of this machine. */
  async doctor(flags = ""): Promise<DoctorCheck[]> {
    const { stdout } = await this.shell.run(`ringwall doctor --json ${flags}`);
    const { checks }: { checks: DoctorCheck[] } = JSON.parse(stdout);
    const remote = checks.slice(
      Math.max(
        0,
        checks.findIndex(({ subject }) => /^(nats-server|NATS)$/.test(subject)),
      ),
    );
    return remote.filter(({ verdict }) => verdict !== "ok");
  }

  /** Waits until `doctor` fails no check, and has checked every server. */
  async healthy(): Promise<void> {
    const isFine = ({ subject, verdict }: DoctorCheck) =>
      verdict === "warn" && subject !== "servers";
    await eventually(
      "a healthy cluster",
      () => this.doctor(),
      (checks) => checks.every(isFine),
      WAIT_MS,
    );
  }

  /** Returns the names of the clients that are logged in to a server. */
  async clients(host: string): Promise<string[]> {
    const page = await (await fetch(`http://${host}:${PORT + 4000}/connz?auth=true`)).text();
    const { connections }: { connections: { name?: string; account?: string }[] } =
      JSON.parse(page);
    return connections.flatMap(({ name, account }) => (account && name) || []);
  }

  /** Returns `HOST:PORT` of the health endpoints of a server's services. */
  healthAddress(host: string): string {
    return `${host}:${PORT + 5000}`;
  }

  /** Returns the lines about the cluster from a server's `/metrics` page. */
  async metrics(host: string): Promise<string> {
    const page = await (await fetch(`http://${this.healthAddress(host)}/metrics`)).text();
    return page.match(/^ringwall_(server_problem|quorum)\b.*/gm)?.join("\n") ?? "";
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.shell[Symbol.asyncDispose]();
  }

  #start(host: string, part: string, command: string): void {
    const script = `cd "${join(this.directory, host)}"; ${command} >>../${host}-${part}.log 2>&1 &`;
    this.#running.set(`${host} ${part}`, this.shell.start(script));
  }
}
