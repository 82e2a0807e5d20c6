import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { dirname, join } from "node:path";
import { runTool } from "@ringwall/devenv";
import { Database } from "./database.ts";

const ROOT = join(import.meta.dirname, "../../../../.tools/ovn");

const DATABASES = {
  OVN_Northbound: "ovn/ovn-nb.ovsschema",
  OVN_Southbound: "ovn/ovn-sb.ovsschema",
  Open_vSwitch: "openvswitch/vswitch.ovsschema",
} as const;

/** Downloads OVN from the machine's Debian mirror, unless an earlier run did. */
export function fetchOvn(): void {
  execFileSync("bash", [join(import.meta.dirname, "fetch.sh"), ROOT], { stdio: "inherit" });
}

/** Runs one of OVN's programs to its end, and returns its output. */
export function runOvnTool(program: string, args: readonly string[]): Promise<string> {
  return runTool(...commandOf(program, args));
}

/** The daemons of one machine, which keep their sockets and databases in one directory. */
export class Daemons implements AsyncDisposable {
  readonly directory: string;
  readonly #children: ChildProcess[] = [];

  constructor(directory: string) {
    this.directory = directory;
  }

  get pids(): readonly (number | undefined)[] {
    return this.#children.map(({ pid }) => pid);
  }

  start(program: string, args: readonly string[]): void {
    const folders = ["OVS_RUNDIR", "OVN_RUNDIR", "OVS_SYSCONFDIR", "OVN_SYSCONFDIR"];
    const env = Object.fromEntries(folders.map((name) => [name, this.directory]));
    const command = commandOf(program, [...args, "-vconsole:err", "-vsyslog:off"]);
    this.#children.push(spawn(...command, { env, stdio: ["ignore", "ignore", "inherit"] }));
  }

  /** Starts a server with an empty database, and connects to it. */
  async startDatabase(name: keyof typeof DATABASES): Promise<Database> {
    const file = join(this.directory, `${name}.db`);
    const socket = join(this.directory, `${name}.sock`);
    await runOvnTool("ovsdb-tool", ["create", file, join(ROOT, "usr/share", DATABASES[name])]);
    this.start("ovsdb-server", [`--remote=punix:${socket}`, file]);
    return Database.connect(name, socket);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children.toReversed()) {
      if (child.kill("SIGKILL")) await once(child, "exit");
    }
  }
}

/** The programs need a newer C library than the machine may have, so they use their own loader. */
function commandOf(program: string, args: readonly string[]): [string, string[]] {
  const loader = find("usr/lib/*/ld-linux*");
  const path = find(`usr/{bin,sbin,lib/openvswitch-*}/${program}`);
  return [loader, ["--library-path", dirname(loader), "--argv0", program, path, ...args]];
}

function find(pattern: string): string {
  const [path] = globSync(pattern, { cwd: ROOT });
  if (path === undefined) throw new Error(`${ROOT} has no ${pattern}; delete it and try again`);
  return join(ROOT, path);
}
