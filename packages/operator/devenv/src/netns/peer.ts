import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { OperatorError } from "@ringwall/basics";
import { findProgram } from "@ringwall/installation";
import { inNetns, type LabHost } from "./netlab.ts";
import type {
  Attempt,
  AttemptResult,
  Counts,
  PeerAnswer,
  PeerPort,
  PeerRequest,
} from "./peer-messages.ts";

const PROBE_CONCURRENCY = 256;

interface PendingRequest {
  readonly resolve: (answer: PeerAnswer) => void;
  readonly reject: (error: Error) => void;
}

/** Controls a small test server and client process in a host's namespace. */
export class Peer implements AsyncDisposable {
  readonly host: LabHost;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #waiting = new Map<number, PendingRequest>();
  #next = 0;

  private constructor(host: LabHost) {
    this.host = host;
    const [binary = "ip", ...args] = inNetns(host.netns, [
      process.execPath,
      findProgram("lab-peer"),
      host.name,
    ]);
    // A separate process group keeps Ctrl-C from reaching the peer, so shutdown stays ordered.
    this.#child = spawn(binary, args, { detached: true });
    this.#child.stdin.on("error", () => undefined);
    createInterface({ input: this.#child.stdout }).on("line", (line) => this.#handleResponse(line));
    let errorOutput = "";
    this.#child.stderr.setEncoding("utf8").on("data", (part: string) => {
      errorOutput = (errorOutput + part).slice(-2000);
    });
    this.#child.once("close", () => this.#handleExit(errorOutput));
    this.#child.once("error", (error) => this.#handleExit(error.message));
  }

  /** Starts a peer that serves these ports on all addresses of the host. */
  static async start(host: LabHost, ports: readonly PeerPort[]): Promise<Peer> {
    const peer = new Peer(host);
    await peer.#request({ kind: "serve", ports });
    return peer;
  }

  /** Listens on additional ports. */
  async serve(ports: readonly PeerPort[]): Promise<void> {
    await this.#request({ kind: "serve", ports });
  }

  /** Probes connections and returns the results in the same order. */
  async tryAll(attempts: readonly Attempt[], timeoutMs = 1000): Promise<readonly AttemptResult[]> {
    const answer = await this.#request({
      kind: "try",
      attempts,
      timeoutMs,
      width: PROBE_CONCURRENCY,
    });
    return answer.kind === "results" ? answer.results : [];
  }

  /** Probes one connection. */
  async try(attempt: Attempt, timeoutMs = 1000): Promise<AttemptResult["outcome"]> {
    const [result] = await this.tryAll([attempt], timeoutMs);
    return result?.outcome ?? "silent";
  }

  /** Opens `count` connections to one destination and returns the reply counts by peer name. */
  async spread(attempt: Attempt, count: number, width = 64, timeoutMs = 5000): Promise<Counts> {
    return counts(await this.#request({ kind: "spread", attempt, count, width, timeoutMs }));
  }

  /** Probes one destination repeatedly for `durationMs` and returns the counts by outcome. */
  async hammer(
    attempt: Attempt,
    options: { readonly durationMs: number; readonly timeoutMs: number; readonly width: number },
  ): Promise<Counts> {
    return counts(await this.#request({ kind: "hammer", attempt, ...options }));
  }

  /** Opens a TCP connection, keeps it open under `key` and returns the remote peer's name. */
  async hold(key: string, attempt: Attempt, timeoutMs = 5000): Promise<string> {
    const answer = await this.#request({ kind: "hold", key, attempt, timeoutMs });
    return answer.kind === "results" ? (answer.results[0]?.name ?? "") : "";
  }

  /** Sends data on a held connection and waits for the echo. */
  async echo(key: string, timeoutMs = 2000): Promise<AttemptResult["outcome"]> {
    const answer = await this.#request({ kind: "echo", key, timeoutMs });
    return answer.kind === "results" ? (answer.results[0]?.outcome ?? "silent") : "silent";
  }

  /** Kills the peer process and waits for it to exit. */
  async [Symbol.asyncDispose](): Promise<void> {
    const child = this.#child;
    if (child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise((resolve) => child.once("close", resolve));
    child.kill("SIGKILL");
    await gone;
  }

  #request(request: PeerRequest): Promise<PeerAnswer> {
    const id = this.#next++;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#child.stdin.write(`${JSON.stringify({ id, request })}\n`);
    });
  }

  #handleResponse(line: string): void {
    // The cast is safe: peer-main.ts writes this type.
    const { id, answer, error } = JSON.parse(line) as {
      id: number;
      answer?: PeerAnswer;
      error?: string;
    };
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    if (answer !== undefined) waiting?.resolve(answer);
    else waiting?.reject(new OperatorError("refused", `${this.host.name}: ${error}`));
  }

  #handleExit(errorOutput: string): void {
    for (const { reject } of this.#waiting.values()) {
      reject(
        new OperatorError(
          "refused",
          `the peer in ${this.host.netns} exited: ${errorOutput.trim()}`,
        ),
      );
    }
    this.#waiting.clear();
  }
}

function counts(answer: PeerAnswer): Counts {
  return answer.kind === "counts" ? answer.counts : {};
}
