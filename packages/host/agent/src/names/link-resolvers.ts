/**
 * systemd-resolved's servers for single links, as a VPN sets them. Its resolv.conf omits those that serve
 * only some domains, and its own files about them are private, so `resolvectl` has to ask it.
 */
import { existsSync, statSync } from "node:fs";
import { runProgram } from "@ringwall/basics/run-program";

const STATE = "/run/systemd/resolve";
/** A change of a link's servers replaces a file in one of these folders. */
const CHANGING = [STATE, `${STATE}/netif`, "/run/systemd/netif/links"];
const TIMEOUT_MS = 10_000;
const RETRY_MS = 30_000;

export class LinkResolvers {
  /** The words in which `resolvectl` lists the servers. */
  servers: readonly string[] = [];
  /** Why the servers are unknown. Empty if they are known, or if systemd-resolved does not run. */
  problem = "";
  #version = "";
  #retryAtMs = Number.POSITIVE_INFINITY;
  #isAsking = false;
  readonly #answered: () => void;

  constructor(answered: () => void = () => undefined) {
    this.#answered = answered;
  }

  /** True while `servers` may be outdated. */
  get isAsking(): boolean {
    return this.#isAsking;
  }

  /** Asks again in the background if anything has changed. It costs little to call this often. */
  refresh(): void {
    const version = CHANGING.map(modifiedAt).join();
    if (this.#isAsking || (version === this.#version && performance.now() < this.#retryAtMs))
      return;
    this.#version = version;
    if (existsSync(`${STATE}/resolv.conf`)) {
      void this.#ask();
    } else {
      this.servers = [];
      this.problem = "";
    }
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    const { ok, output, errorText } = await runProgram("resolvectl", ["dns"], "", TIMEOUT_MS).catch(
      (error: Error) => ({ ok: false, output: "", errorText: error.message }),
    );
    this.#isAsking = false;
    this.#retryAtMs = ok ? Number.POSITIVE_INFINITY : performance.now() + RETRY_MS;
    this.problem = ok ? "" : `\`resolvectl dns\` failed: ${errorText.trim().split("\n")[0]}`;
    if (ok) this.servers = output.replace(/^(Global|Link \d+ \(.*\)):/gm, "").match(/\S+/g) ?? [];
    this.#answered();
  }
}

function modifiedAt(path: string): number {
  try {
    return statSync(path).mtimeMs;
  } catch {
    return 0;
  }
}
