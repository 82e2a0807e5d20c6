import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmdirSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";

const SCRIPT = join(import.meta.dirname, "machine.sh");
const CHECKOUT = join(import.meta.dirname, "../../..");
const DEADLINE_MS = 120_000;
const POLL_INTERVAL_MS = 50;
/** `waitFor` backs off to this pause, because most of its scripts start the CLI. */
const MAX_PAUSE_MS = 1000;
const ENVIRONMENT = ["HOME=/root", "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"];

/** Exit code and combined stdout and stderr of a shell script. */
export interface Result {
  readonly code: number | null;
  readonly output: string;
}

/** Returns the folder of this process's cgroup in the cgroup v2 hierarchy, if one is mounted. */
export function ownCgroup(): string | undefined {
  const mount = /^\S+ (\S+) cgroup2 rw/m.exec(readFileSync("/proc/mounts", "utf8"))?.[1];
  const path = /^0::(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
  return mount === undefined || path === undefined ? undefined : join(mount, path);
}

/**
 * An in-memory overlay of this machine that runs systemd as PID 1. It has its own mounts, network,
 * processes and cgroup subtree, and has no Node. Needs root.
 */
export class Machine implements AsyncDisposable {
  readonly name: string;
  readonly #folder = mkdtempSync(join(tmpdir(), "ringwall-machine-"));
  readonly #cgroup = join(ownCgroup() ?? "", basename(this.#folder));
  /** Keeps the file system and the network between boots. */
  readonly #holder: ChildProcess;
  #booted: ChildProcess | undefined;
  #init = "";

  private constructor(name: string) {
    this.name = name;
    const hidden = [CHECKOUT, join(realpathSync(process.execPath), "../..")];
    const create = ["sh", SCRIPT, "create", this.#folder, ...hidden.filter(isSafeToHide)];
    this.#holder = spawn("unshare", ["--mount", "--net", ...create], {
      stdio: ["pipe", "pipe", "inherit"],
    });
  }

  /** Creates a machine and boots it. */
  static async start(name: string): Promise<Machine> {
    const machine = new Machine(name);
    try {
      const holder = machine.#holder;
      await Promise.race([once(holder.stdout ?? holder, "data"), once(holder, "exit")]);
      if (holder.exitCode !== null) throw new Error(`${name}: creating the overlay failed`);
      await machine.#boot();
      return machine;
    } catch (error) {
      await machine[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Connects two machines with a veth pair that is `device` here and `eth0` on the peer. */
  connect(peer: Machine, device = "eth0"): void {
    const veth = [device, "type", "veth", "peer", "name", "eth0", "netns", `${peer.#holder.pid}`];
    execFileSync("nsenter", ["-t", `${this.#holder.pid}`, "--net", "ip", "link", "add", ...veth]);
  }

  /** Gives the machine's network a name for `ip netns exec`, until the result is disposed of. */
  nameNetwork(): Disposable & { readonly name: string } {
    const name = basename(this.#folder);
    execFileSync("ip", ["netns", "attach", name, `${this.#holder.pid}`]);
    return { name, [Symbol.dispose]: () => void execFileSync("ip", ["netns", "delete", name]) };
  }

  /** Returns the path under which the test reaches a file of the machine. */
  path(file: string): string {
    return join(`/proc/${this.#holder.pid}/root`, this.#folder, "root", file);
  }

  /** Copies a file into /root, the working directory of all scripts. */
  upload(file: string): void {
    copyFileSync(file, this.path(join("root", basename(file))));
  }

  /** Runs a script as root. The script stops at the first command that fails. */
  async attempt(script: string): Promise<Result> {
    const shell = ["bash", "-e", "-o", "pipefail", "-c", `exec 2>&1; cd; ${script}`];
    const child = spawn(
      "nsenter",
      ["-t", this.#init, "--all", "env", "-i", ...ENVIRONMENT, ...shell],
      {
        stdio: ["ignore", "pipe", "ignore"],
      },
    );
    const [output] = await Promise.all([text(child.stdout), once(child, "exit")]);
    return { code: child.exitCode, output };
  }

  /** Types a script into an interactive shell, which carries on after a command fails. */
  paste(script: string): Promise<Result> {
    return this.attempt(`setsid --wait bash --norc -i <<'PASTED'\n${script}\nPASTED`);
  }

  /** Runs a script and returns its output. Throws, with the journal, if the script fails. */
  async run(script: string): Promise<string> {
    const result = await this.attempt(script);
    if (result.code !== 0) throw await this.#failure(script, result);
    return result.output;
  }

  /** Repeats a script until it succeeds, and returns its output. */
  async waitFor(script: string): Promise<string> {
    const deadline = performance.now() + DEADLINE_MS;
    for (let pause = POLL_INTERVAL_MS; ; pause = Math.min(2 * pause, MAX_PAUSE_MS)) {
      const result = await this.attempt(script);
      if (result.code === 0) return result.output;
      if (performance.now() > deadline) throw await this.#failure(script, result);
      await delay(pause);
    }
  }

  /** Kills all processes and clears the kernel's ruleset, as a power cut does, then boots again. */
  async reboot(): Promise<void> {
    await this.#powerOff();
    execFileSync("nsenter", ["-t", `${this.#holder.pid}`, "--net", "nft", "flush", "ruleset"]);
    await this.#boot();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#powerOff();
    if (this.#holder.exitCode === null) {
      this.#holder.stdin?.end();
      await once(this.#holder, "exit");
    }
    rmdirSync(this.#folder);
  }

  async #boot(): Promise<void> {
    mkdirSync(this.#cgroup);
    const booted = spawn(
      "sh",
      [
        "-c",
        'echo $$ >"$0/cgroup.procs" && exec "$@"',
        this.#cgroup,
        "nsenter",
        "-t",
        `${this.#holder.pid}`,
        "--mount",
        "--net",
        // The machine also ends when the test process is killed.
        "setpriv",
        "--pdeathsig",
        "KILL",
        "unshare",
        "--mount",
        "--pid",
        "--uts",
        "--ipc",
        "--cgroup",
        "--kill-child",
        "sh",
        SCRIPT,
        "boot",
        this.#folder,
        this.name,
      ],
      { stdio: ["ignore", "ignore", "inherit"] },
    );
    this.#booted = booted;
    // Scripts may run only after the root has changed: before that they would act on the real machine.
    while (!this.#findInit()) {
      if (booted.exitCode !== null) throw new Error(`${this.name}: systemd did not start`);
      await delay(POLL_INTERVAL_MS);
    }
    await this.waitFor("systemctl is-active multi-user.target");
    // The copy's network is always up. A real one waits for the first attempt to load the boot rules.
    await this.waitFor(`test -z "$(systemctl list-jobs --no-legend network-pre.target)" ||
      test "$(systemctl show --value -p NRestarts ringwall-rules)" != 0`);
  }

  #findInit(): boolean {
    const scope = join(this.#cgroup, "init.scope/cgroup.procs");
    const pids = existsSync(scope) ? readFileSync(scope, "utf8").split("\n") : [];
    const status = (pid: string) => readFileSync(`/proc/${pid}/status`, "utf8");
    this.#init = pids.find((pid) => pid !== "" && /^NSpid:.*\t1$/m.test(status(pid))) ?? "";
    return this.#init !== "";
  }

  async #powerOff(): Promise<void> {
    this.#booted?.kill("SIGKILL");
    this.#init = "";
    if (!existsSync(this.#cgroup)) return;
    while (readFileSync(join(this.#cgroup, "cgroup.events"), "utf8").includes("populated 1")) {
      await delay(POLL_INTERVAL_MS);
    }
    removeCgroup(this.#cgroup);
  }

  async #failure(script: string, { code, output }: Result): Promise<Error> {
    const journal = await this.attempt("journalctl --no-pager --lines 40 | cut -c 1-300");
    return new Error(`${this.name}: exit code ${code}\n${script}\n${output}\n${journal.output}`);
  }
}

/** A Node that is installed in /usr or /usr/local shares its prefix with the system's programs. */
function isSafeToHide(folder: string): boolean {
  return !["/", "/usr", "/usr/local", "/opt"].includes(folder);
}

function removeCgroup(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (entry.isDirectory()) removeCgroup(join(folder, entry.name));
  }
  rmdirSync(folder);
}
