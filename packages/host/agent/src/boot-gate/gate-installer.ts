import { existsSync } from "node:fs";
import { chmod, mkdir, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { messageOf } from "@ringwall/basics";
import { commitFile, prepareFile, replaceFile, syncDirectory } from "@ringwall/files";
import type { BootGateState } from "@ringwall/wire";
import type { AgentLog } from "../runtime/agent-log.ts";
import { askContainerd, CONTAINERD_SOCKET } from "./ask-containerd.ts";
import {
  type BootTime,
  DROP_IN_NAME,
  type GateDirectories,
  type GatePaths,
  gatePathsOf,
  PLUGIN_NAME,
  readBootTime,
  readLine,
  readNote,
  writeNote,
} from "./gate-paths.ts";
import { inspectNode, isInMemory } from "./inspect-node.ts";
import { pluginScript } from "./plugin-script.ts";

const DROP_IN = `${JSON.stringify({ type: PLUGIN_NAME })}\n`;
/** How long the runtime may take to load a new drop-in. */
const RELOAD_SECONDS = 10;

export interface GateInstallerOptions {
  readonly directories: GateDirectories;
  /** The node's /bin/sh, as this process sees it. */
  readonly shell: string;
  readonly exemptNamespaces: readonly string[];
  readonly log: AgentLog;
  /** Default: asks the kernel for the type of the file system. */
  readonly isInMemory?: (directory: string) => Promise<boolean>;
  /** Default: where containerd has it. */
  readonly containerdSocket?: string;
}

/** What the last reboot did to the gate's files. */
type Survival = "untried" | "kept" | "lost";

/** A state, and for the log, what has caused it. */
type Outcome = BootGateState | { readonly state: BootGateState; readonly reason: string };

/**
 * Keeps the CNI plugin of ADR 39 on a node whose agent opens it. A node gets the
 * plugin only after its first policy, so that a first installation holds no pod that the control plane
 * needs. Stopping the installer changes nothing.
 */
export class GateInstaller {
  readonly #options: GateInstallerOptions;
  readonly #paths: GatePaths;
  readonly #script: string;
  #state: BootGateState = "waiting";
  #survival: Survival | undefined;
  /** The network to which this process has added the gate, and when, in seconds since the boot. */
  #attached: { readonly network: string; readonly uptime: number; isLoaded: boolean } | undefined;
  #isUrgent = true;

  constructor(options: GateInstallerOptions) {
    this.#options = options;
    this.#paths = gatePathsOf(options.directories);
    this.#script = pluginScript(options.directories, options.exemptNamespaces);
  }

  /** True while the gate may be about to become active. */
  get isUrgent(): boolean {
    return this.#isUrgent;
  }

  /** Brings the gate's files up to date, and reports its state. Never rejects. Calls must not overlap. */
  async sync(): Promise<void> {
    const now = await readBootTime(this.#paths);
    const mark = await readNote(this.#paths.mark, now);
    this.#isUrgent = mark?.word !== "open";
    // Nothing would open the gate. An agent whose mark has no time writes the gate's files itself.
    if (mark === undefined || Number.isNaN(mark.uptime)) return;
    const fail = (thrown: unknown): Outcome => ({ state: "unwritable", reason: messageOf(thrown) });
    const found = await this.#sync(now, mark.word === "open").catch(fail);
    const written = writeNote(this.#paths.report, stateOf(found), now);
    const outcome = await written.then(() => found, fail);
    const state = stateOf(outcome);
    const isReloading = now.uptime < (this.#attached?.uptime ?? -Infinity) + RELOAD_SECONDS;
    this.#isUrgent ||= state === "unconfirmed" && isReloading;
    if (state === this.#state || this.#isUrgent) return;
    this.#state = state;
    const fields = typeof outcome === "string" ? { state } : outcome;
    if (state === "active") this.#options.log("info", "the boot gate is active", {});
    else this.#options.log("warn", "the boot gate is not active", fields);
  }

  async #sync(now: BootTime, isOpen: boolean): Promise<Outcome> {
    const { directories, shell } = this.#options;
    const hasDropIn = await this.#hasDropIn();
    this.#survival ??= await this.#findSurvival(now.bootId, hasDropIn);
    const survival = this.#survival;
    const record = `on ${now.bootId} ${survival}`;
    if (hasDropIn) {
      // A drop-in without its plugin fails every pod, and the plugin may exempt other namespaces.
      await this.#writePlugin();
      await this.#writeRecord(record);
    }
    const inspection = await inspectNode(directories, shell);
    if ("obstacle" in inspection) return inspection.obstacle;
    if (!hasDropIn && !isOpen) return "waiting";
    const { network } = inspection;
    const isIntact = (await readFile(this.#dropInOf(network), "utf8").catch(() => "")) === DROP_IN;
    if (!isIntact || this.#attached?.network !== network) this.#attached = undefined;
    const isCalled = (await readLine(this.#paths.called)) === `${now.bootId} ${network}`;
    const answer =
      this.#attached?.isLoaded || (isIntact && isCalled) ? "loaded" : await this.#ask();
    if (typeof answer !== "string") return answer;
    if (!isIntact) {
      await this.#writeRecord(record);
      await this.#writePlugin();
      await this.#writeDropIn(network);
    }
    if (this.#attached === undefined) await this.#reload();
    this.#attached ??= { network, uptime: now.uptime, isLoaded: false };
    this.#attached.isLoaded = isIntact && answer === "loaded";
    if (!this.#attached.isLoaded) return "unconfirmed";
    const isVolatile =
      survival === "untried"
        ? await (this.#options.isInMemory ?? isInMemory)(directories.config)
        : survival === "lost";
    return isVolatile ? "volatile" : "active";
  }

  /** Returns whether containerd has the gate in its chain, or why the gate must not be added. */
  async #ask(): Promise<"loaded" | "unknown" | Exclude<Outcome, string>> {
    const { directories, containerdSocket = CONTAINERD_SOCKET } = this.#options;
    const runtime = await askContainerd(containerdSocket).catch(messageOf);
    if (typeof runtime === "string") return { state: "unconfirmed", reason: runtime };
    // A containerd with other networks may not be the kubelet's.
    if (runtime === undefined || resolve(runtime.configDirectory) !== resolve(directories.config))
      return "unknown";
    if (runtime.binDirectories.some((each) => resolve(each) === resolve(directories.bin)))
      return runtime.plugins.includes(PLUGIN_NAME) ? "loaded" : "unknown";
    // The runtime would not find the plugin, and so fail to start and to stop every pod.
    const reason = `containerd uses ${runtime.binDirectories.join(", ")}`;
    return { state: "unused-directory", reason };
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

  /** The drop-ins of other networks stay, because a network plugin may remove its own file for a while. */
  async #writeDropIn(network: string): Promise<void> {
    const { config } = this.#options.directories;
    await rm(this.#paths.called, { force: true });
    await mkdir(join(config, network), { recursive: true });
    await replaceFile(this.#dropInOf(network), Buffer.from(DROP_IN));
    await syncDirectory(config);
  }

  /** The runtimes reload after any write in the directory itself, but do not watch its folders. */
  async #reload(): Promise<void> {
    await writeFile(this.#paths.reload, "\n");
    await rm(this.#paths.reload);
  }
}

function stateOf(outcome: Outcome): BootGateState {
  return typeof outcome === "string" ? outcome : outcome.state;
}
