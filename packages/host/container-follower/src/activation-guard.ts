import { existsSync, realpathSync } from "node:fs";
import { runProgram } from "@ringwall/basics/run-program";

const SYSTEMCTL_MS = 5_000;
const PID_FILE = "/run/docker.pid";
/** While Docker has no pid file, systemd's answer that it is stopped is reused for this long. */
const STOPPED_MS = 15_000;

/**
 * Keeps the follower from starting Docker. After `systemctl stop docker`, systemd still listens on the
 * socket, and any connection starts the engine and its containers again. Podman needs no guard: its
 * service only answers requests, and is meant to start on demand.
 */
export class ActivationGuard {
  readonly #socket: string;
  #stoppedUntilMs = 0;

  constructor(socket: string) {
    this.#socket = socket;
  }

  /** Rejects if a connection to the socket would start Docker. */
  async check(): Promise<void> {
    // See sd_booted(3).
    if (!existsSync("/run/systemd/system")) return;
    if (performance.now() >= this.#stoppedUntilMs || existsSync(PID_FILE)) {
      const args = ["show", "--property=Id,ActiveState,Listen", "docker.socket", "docker.service"];
      const { ok, output, errorText } = await runProgram("systemctl", args, "", SYSTEMCTL_MS);
      if (!ok) throw new Error(`cannot ask systemd whether Docker is stopped: ${errorText}`);
      const isStopped = wouldStartDocker(output, realpathSync(this.#socket));
      this.#stoppedUntilMs = isStopped ? performance.now() + STOPPED_MS : 0;
      if (!isStopped) return;
    }
    throw new Error("docker.service is stopped");
  }
}

/** Decides from the output of `systemctl show` whether a connection to `socket` would start Docker. */
export function wouldStartDocker(shown: string, socket: string): boolean {
  const units = shown.split("\n\n").map((unit) => unit.split("\n"));
  const listener = units.find((lines) => lines.includes("Id=docker.socket")) ?? [];
  const listens = [socket, `/var${socket}`].some((path) =>
    listener.includes(`Listen=${path} (Stream)`),
  );
  const runs = (lines: readonly string[]): boolean =>
    lines.some((line) => /^ActiveState=(active|activating|reloading)$/.test(line));
  return listens && runs(listener) && !units.some((lines) => lines !== listener && runs(lines));
}
