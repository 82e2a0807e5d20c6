/** The agent's part of the boot gate. It needs no access to the CNI directories. */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { messageOf } from "@ringwall/basics";
import { replaceFile } from "@ringwall/files";
import { type BootGateState, isBootGateState } from "@ringwall/wire";
import type { AgentLog } from "../runtime/agent-log.ts";
import {
  type GateDirectories,
  type GatePaths,
  gatePathsOf,
  readBootTime,
  readLine,
  readNote,
  writeNote,
} from "./gate-paths.ts";

/** How long the installer's report counts. That covers a replacement of its pod. */
export const REPORT_SECONDS = 120;

export interface GateOpenerOptions {
  readonly directories: GateDirectories;
  /** Resolves to true if the kernel has the rules that decide about a new pod. */
  readonly areRulesLoaded: () => Promise<boolean>;
  readonly log: AgentLog;
}

/** Opens the gate once the rules are loaded, and learns its state from the installer. */
export class GateOpener {
  readonly #options: GateOpenerOptions;
  readonly #paths: GatePaths;
  #state: BootGateState = "waiting";
  #isOpen = false;

  constructor(options: GateOpenerOptions) {
    this.#options = options;
    this.#paths = gatePathsOf(options.directories);
  }

  get state(): BootGateState {
    return this.#state;
  }

  /** True while pods wait for the next `sync`, or the node's problem may be about to end. */
  get isUrgent(): boolean {
    return !this.#isOpen || this.#state !== "active";
  }

  /** Never rejects. Calls must not overlap. */
  async sync(): Promise<void> {
    try {
      this.#state = await this.#sync();
    } catch (thrown) {
      if (this.#state !== "unwritable")
        this.#options.log("error", "cannot open the boot gate", { reason: messageOf(thrown) });
      this.#state = "unwritable";
    }
  }

  async #sync(): Promise<BootGateState> {
    const { mark, report } = this.#paths;
    const now = await readBootTime(this.#paths);
    // An open gate stays open for the rest of the boot. Renewing `held` keeps the plugin from giving up.
    const wasOpen = (await readNote(mark, now))?.word === "open";
    const isOpen = wasOpen || (await this.#options.areRulesLoaded());
    if (!wasOpen || !this.#isOpen) await writeNote(mark, isOpen ? "open" : "held", now);
    this.#isOpen = isOpen;
    const { word = "", uptime = Number.NaN } = (await readNote(report, now)) ?? {};
    return now.uptime - uptime <= REPORT_SECONDS && isBootGateState(word) ? word : "no-installer";
  }
}

/**
 * Turns off a gate that was installed earlier. The installer then does nothing, and the plugin holds no
 * pod and removes itself at its next call. Returns true if the gate was on.
 */
export async function turnOffBootGate(directories: GateDirectories): Promise<boolean> {
  const { record, mark } = gatePathsOf(directories);
  const isOn = existsSync(record) && (await readLine(record)) !== "off";
  if (existsSync(mark)) await rm(mark);
  if (isOn) await replaceFile(record, Buffer.from("off\n"));
  return isOn;
}
