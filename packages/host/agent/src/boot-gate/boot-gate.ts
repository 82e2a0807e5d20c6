import { existsSync } from "node:fs";
import {
  chmod,
  mkdir,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  utimes,
  writeFile,
} from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@ringwall/basics";
import { commitFile, prepareFile, replaceFile, syncDirectory } from "@ringwall/files";
import type { BootGateState } from "@ringwall/wire";
import type { AgentLog } from "../runtime/agent-log.ts";
import {
  DROP_IN_NAME,
  type GateDirectories,
  type GatePaths,
  gatePathsOf,
  PLUGIN_NAME,
  recordPathIn,
} from "./gate-paths.ts";
import { inspectNode, isInMemory } from "./inspect-node.ts";
import { pluginScript } from "./plugin-script.ts";

const DROP_IN = `${JSON.stringify({ type: PLUGIN_NAME })}\n`;
/** A later reader of the drop-in may be another program than the runtime, such as a backup. */
const PROBE_SECONDS = 10;

export interface BootGateOptions {
  readonly directories: GateDirectories;
  /** The node's /bin/sh, as this process sees it. */
  readonly shell: string;
  readonly exemptNamespaces: readonly string[];
  /** Resolves to true if the kernel has the rules that decide about a new pod. */
  readonly areRulesLoaded: () => Promise<boolean>;
  readonly log: AgentLog;
  /** Default: asks the kernel for the type of the file system. */
  readonly isInMemory?: (directory: string) => Promise<boolean>;
}

/** What the last reboot did to the gate's files. */
type Survival = "untried" | "kept" | "lost";

/** The question whether the runtime has the gate in this network's chain. */
interface Probe {
  readonly network: string;
  /** In seconds since the boot. */
  readonly deadline: number;
  answer: "pending" | "yes" | "none";
}

/**
 * Keeps the CNI plugin of docs/adr/0039-the-boot-gate.md on a node, and opens it once the rules are
 * loaded. A node gets the plugin only after its first policy, so that a first installation holds no
 * pod that the control plane needs. Stopping the agent changes nothing.
 */
export class BootGate {
  readonly #options: BootGateOptions;
  readonly #paths: GatePaths;
  readonly #script: string;
  #state: BootGateState = "waiting";
  #isOpen = false;
  #probe: Probe | undefined;
  #survival: Survival | undefined;

  constructor(options: BootGateOptions) {
    this.#options = options;
    this.#paths = gatePathsOf(options.directories);
    this.#script = pluginScript(options.directories, options.exemptNamespaces);
  }

  get state(): BootGateState {
    return this.#state;
  }

  /** True while pods or a probe wait for the next `sync`. */
  get isUrgent(): boolean {
    return !this.#isOpen || this.#probe?.answer === "pending";
  }

  /** Brings the gate's files up to date. Never rejects. Calls must not overlap. */
  async sync(): Promise<void> {
    const before = this.#state;
    let fields = {};
    try {
      this.#state = await this.#sync();
    } catch (thrown) {
      this.#state = "unwritable";
      fields = { reason: messageOf(thrown) };
    }
    const state = this.#state;
    if (state === before || (this.#probe?.answer === "pending" && state === "unconfirmed")) return;
    if (state === "active") this.#options.log("info", "the boot gate is active", {});
    else this.#options.log("warn", "the boot gate is not active", { state, ...fields });
  }

  async #sync(): Promise<BootGateState> {
    const { directories, shell } = this.#options;
    const bootId = await readLine(this.#paths.bootId);
    const uptime = Number.parseInt(await readLine(this.#paths.uptime), 10);
    await this.#mark(bootId, uptime);
    const hasDropIn = await this.#hasDropIn();
    this.#survival ??= await this.#findSurvival(bootId, hasDropIn);
    const survival = this.#survival;
    // A drop-in without its plugin fails every pod, and the plugin may exempt other namespaces.
    if (hasDropIn) await this.#writePlugin();
    const inspection = await inspectNode(directories, shell);
    const isUsable = "network" in inspection && (hasDropIn || this.#isOpen);
    if (hasDropIn || isUsable) await this.#writeRecord(`on ${bootId} ${survival}`);
    if (!isUsable) {
      this.#probe = undefined;
      return "obstacle" in inspection ? inspection.obstacle : "waiting";
    }
    if (!hasDropIn) await this.#writePlugin();
    const probe = await this.#attach(inspection.network, uptime);
    if (!(await this.#isConfirmed(probe, bootId, uptime))) return "unconfirmed";
    const isVolatile =
      survival === "untried"
        ? await (this.#options.isInMemory ?? isInMemory)(directories.config)
        : survival === "lost";
    return isVolatile ? "volatile" : "active";
  }

  /** Opens the gate for the rest of this boot, or tells the plugin that it was not left behind. */
  async #mark(bootId: string, uptime: number): Promise<void> {
    const { mark } = this.#paths;
    const open = `open ${bootId}`;
    if ((await readLine(mark)) !== open) {
      this.#isOpen = false;
      const areLoaded = await this.#options.areRulesLoaded();
      await writeFile(`${mark}.tmp`, `${areLoaded ? open : `held ${bootId} ${uptime}`}\n`);
      await rename(`${mark}.tmp`, mark);
      if (!areLoaded) return;
    }
    this.#isOpen = true;
  }

  async #hasDropIn(): Promise<boolean> {
    const networks = await readdir(this.#options.directories.config).catch(() => []);
    return networks.some((network) => existsSync(this.#dropInOf(network)));
  }

  #dropInOf(network: string): string {
    return join(this.#options.directories.config, network, DROP_IN_NAME);
  }

  async #findSurvival(bootId: string, hasDropIn: boolean): Promise<Survival> {
    const [state, boot, survival] = (await readLine(this.#paths.record)).split(" ");
    if (state !== "on") return "untried";
    if (boot !== bootId) return hasDropIn ? "kept" : "lost";
    return survival === "kept" || survival === "lost" ? survival : "untried";
  }

  /** A full state directory must not take the gate away. A record that says `off` does. */
  async #writeRecord(line: string): Promise<void> {
    const { record } = this.#paths;
    const present = await readLine(record);
    if (present === line) return;
    await replaceFile(record, Buffer.from(`${line}\n`)).catch((thrown: unknown) => {
      if (!present.startsWith("on ")) throw thrown;
    });
  }

  async #writePlugin(): Promise<void> {
    const { plugin } = this.#paths;
    const isCurrent = (await readFile(plugin, "utf8").catch(() => "")) === this.#script;
    if (isCurrent && (await stat(plugin)).mode & 0o100) return;
    await prepareFile(plugin, Buffer.from(this.#script));
    await chmod(`${plugin}.tmp`, 0o755);
    await commitFile(plugin);
  }

  /**
   * Adds the gate to the network, and makes the runtime reload. The drop-ins of other networks stay,
   * because a network plugin may remove its own file for a while.
   */
  async #attach(network: string, uptime: number): Promise<Probe> {
    const { config } = this.#options.directories;
    const dropIn = this.#dropInOf(network);
    // Reading the file would set its access time, which is the probe's evidence.
    const isIntact = (await stat(dropIn).catch(() => undefined))?.size === DROP_IN.length;
    if (isIntact && this.#probe?.network === network) return this.#probe;
    this.#probe = undefined;
    if (!isIntact) {
      await rm(this.#paths.called, { force: true });
      await mkdir(join(config, network), { recursive: true });
      await replaceFile(dropIn, Buffer.from(DROP_IN));
      await syncDirectory(config);
    }
    await utimes(dropIn, 0, new Date());
    // The runtimes reload after any write in the directory itself, but do not watch its folders.
    await writeFile(this.#paths.reload, "\n");
    await rm(this.#paths.reload);
    this.#probe = { network, deadline: uptime + PROBE_SECONDS, answer: "pending" };
    return this.#probe;
  }

  /** True if the runtime has read the drop-in when it reloaded, or has called the plugin in this boot. */
  async #isConfirmed(probe: Probe, bootId: string, uptime: number): Promise<boolean> {
    if (probe.answer === "pending") {
      if ((await stat(this.#dropInOf(probe.network))).atimeMs > 0) probe.answer = "yes";
      else if (uptime > probe.deadline) {
        probe.answer = "none";
        const fields = { network: probe.network };
        this.#options.log("warn", "the runtime has not read the boot gate's configuration", fields);
      }
    }
    if (probe.answer !== "yes") {
      const called = await readLine(this.#paths.called);
      if (called === `${bootId} ${probe.network}`) probe.answer = "yes";
    }
    return probe.answer === "yes";
  }
}

/**
 * Turns off a gate that an earlier process installed, without access to the CNI directories. The plugin
 * then holds no pod, and removes itself at its next call. Returns true if the gate was on.
 */
export async function turnOffBootGate(stateDirectory: string): Promise<boolean> {
  const record = recordPathIn(stateDirectory);
  if (!existsSync(record) || (await readLine(record)) === "off") return false;
  await replaceFile(record, Buffer.from("off\n"));
  return true;
}

async function readLine(path: string): Promise<string> {
  return (await readFile(path, "utf8").catch(() => "")).trim();
}
