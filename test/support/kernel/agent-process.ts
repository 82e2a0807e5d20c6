import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { inNetns, type LabHost, runTool } from "@ringwall/devenv";
import { testKeys } from "@ringwall/testkit";
import { program } from "../programs.ts";

/** An address at which nothing answers. */
export const NO_BUS = "nats://10.1.255.254:4222";

const MAIN = program("agent");
const HTTP_PORT = 9464;
const KEYS = join(await testKeys(), "everything");

/** Tests poll the status, and Perl starts much faster than Node. HTTP/1.0 gets a body without chunks. */
const PRINT_PAGE = `
  use Socket;
  socket(my $agent, AF_INET, SOCK_STREAM, 0) or die $!;
  connect($agent, pack_sockaddr_in(${HTTP_PORT}, INADDR_LOOPBACK)) or die $!;
  syswrite($agent, "GET $ARGV[0] HTTP/1.0\\r\\nHost: 127.0.0.1:${HTTP_PORT}\\r\\n\\r\\n") or die $!;
  undef $/;
  <$agent> =~ /\\r\\n\\r\\n(.+)/s or die "no response";
  print $1;
`;

/** Options of an agent's process. */
export interface AgentOptions {
  readonly stateDir: string;
  /** The program to run. Default: this checkout's agent. */
  readonly main?: string;
  /** Key directory. Default: one that only the current user can read. */
  readonly keys?: string;
  /** Extra command-line arguments. */
  readonly args?: readonly string[];
  /** Command that wraps the agent, such as one that drops privileges. */
  readonly wrapper?: readonly string[];
  /** Default: `NO_BUS`. */
  readonly natsUrl?: string;
  /** Extra environment variables. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** Returns a wrapper that makes a file the agent's only list of resolvers. `ip netns exec` keeps the mounts private. */
export function withResolvConf(file: string): string[] {
  const script = `mount --bind "$0" /etc/resolv.conf
    if [ -d /run/systemd/resolve ]; then mount -t tmpfs tmpfs /run/systemd/resolve; fi; exec "$@"`;
  return ["sh", "-ec", script, file];
}

/** The real agent, running in a host's network namespace. It has no bus unless `natsUrl` is set. */
export class AgentProcess {
  readonly #child: ChildProcess;
  readonly #host: LabHost;
  /** Everything that the agent has printed so far. */
  log = "";
  /** Resolves with the exit code and stderr when the process ends. */
  readonly ended: Promise<{ readonly code: number | null; readonly errors: string }>;

  constructor(host: LabHost, options: AgentOptions) {
    const { stateDir, keys = KEYS, args = [], wrapper = [] } = options;
    const { natsUrl = NO_BUS } = options;
    const [binary = "ip", ...rest] = inNetns(host.netns, [
      ...wrapper,
      process.execPath,
      options.main ?? MAIN,
      "--workload",
      host.name,
      "--state-dir",
      stateDir,
      "--backend",
      "nftables",
      "--nats-url",
      natsUrl,
      "--keys",
      keys,
      "--http-port",
      String(HTTP_PORT),
      ...args,
    ]);
    this.#host = host;
    const environment = { ...process.env, OTEL_SDK_DISABLED: "true", ...options.environment };
    const child = spawn(binary, rest, { stdio: ["ignore", "pipe", "pipe"], env: environment });
    this.#child = child;
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (part) => {
        this.log += part;
      });
    }
    let errors = "";
    child.stderr.setEncoding("utf8").on("data", (part: string) => {
      errors += part;
    });
    this.ended = new Promise((resolve) => {
      child.once("close", (code) => resolve({ code, errors }));
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  /** Kills the agent with SIGKILL and waits for it to end. */
  async crash(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.ended;
  }

  /** Stops the agent with SIGTERM and returns its exit code. */
  async stop(): Promise<number | null> {
    this.#child.kill("SIGTERM");
    return (await this.ended).code;
  }

  /** Returns a page of the agent's HTTP port. */
  page(path: "/status" | "/metrics"): Promise<string> {
    const [binary = "ip", ...rest] = inNetns(this.#host.netns, ["perl", "-e", PRINT_PAGE, path]);
    return runTool(binary, rest);
  }

  /** Returns the workload's entry from `/status`, or undefined if the agent does not respond. */
  async status(): Promise<Readonly<Record<string, unknown>> | undefined> {
    const text = await this.page("/status").catch(() => "[]");
    const [status]: readonly unknown[] = JSON.parse(text);
    return typeof status === "object" && status !== null ? { ...status } : undefined;
  }
}
