import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { AgentError, messageOf } from "@ringwall/basics";
import { detectHostError, runNft, TIMEOUT_MS } from "./run-nft.ts";

/** nft's response to a script. */
export interface NftResponse {
  readonly ok: boolean;
  /** nft's error output. Empty if there was none. */
  readonly errorText: string;
}

export interface NftSessionOptions {
  /** Command that runs nft, such as `["nft"]`. */
  readonly command: readonly string[];
  /** Directory for the script files passed to nft. Without one, each script has its own process. */
  readonly directory: string | undefined;
  readonly purpose: keyof typeof FLAGS;
}

/** nft flags by purpose: load scripts, or only check them. */
const FLAGS = { load: [], check: ["-c"] } as const;

/**
 * A sentinel that is not a valid command. nft's syntax error for it marks the end of a response,
 * without a call to the kernel.
 */
const SENTINEL = "end_of_answer";
const START_TIMEOUT_MS = 10_000;
/** The nft process is restarted after this many responses, to bound its resource use. */
const MAX_RESPONSES = 2000;
/**
 * It is also restarted after a script of more characters than this, because an idle
 * nft keeps the memory of its largest command: up to 200 times the size of a script.
 */
const LARGE_SCRIPT = 64 * 1024;
/** It ends after this long without a script, because it holds about 9 MiB. */
const IDLE_MS = 60_000;
const STDERR_LIMIT = 64 * 1024;
/** Number of trailing characters of a response that are searched for the sentinel. */
const TAIL = 4096;
/**
 * Matches a script that can be sent as one line on stdin, which avoids disk I/O. nft reads stdin
 * byte by byte, so at about this length a file is as fast. The allowed characters exclude anything
 * that a line editor would interpret or that starts a comment.
 */
const SHORT_SCRIPT = /^[\w\n {},.:/]{1,512}$/;

type State =
  /** No process is running. The next script starts one. */
  | { readonly kind: "idle" }
  | { readonly kind: "running"; readonly child: ChildProcessWithoutNullStreams; answers: number }
  /** This nft has no interactive mode, so every script runs in its own process. */
  | { readonly kind: "one-shot" };

/**
 * Runs scripts in a long-lived `nft -i` to avoid process startup: changing one prefix takes about 1
 * ms instead of 10. Each script is one transaction. Calls must not overlap.
 */
export class NftSession {
  readonly #options: NftSessionOptions;
  readonly #file: string;
  #state: State = { kind: "idle" };
  #sentinelCount = 0;
  #idleTimer: NodeJS.Timeout | undefined;

  constructor(options: NftSessionOptions) {
    this.#options = options;
    this.#file = `${options.purpose}.nft`;
  }

  /**
   * Runs a script, followed in the same transaction by a short `ending` that is not written to a
   * file. Rejects with `backend-unavailable` if nft is missing, lacks permission, or does not
   * respond in time. The script may then have taken effect or not.
   */
  async run(script: string, ending = "", timeoutMs = TIMEOUT_MS): Promise<NftResponse> {
    clearTimeout(this.#idleTimer);
    try {
      return await this.#run(script, ending, timeoutMs);
    } finally {
      if (this.#state.kind === "running")
        this.#idleTimer = setTimeout(() => this.close(), IDLE_MS).unref();
    }
  }

  async #run(script: string, ending: string, timeoutMs: number): Promise<NftResponse> {
    const { directory } = this.#options;
    if (this.#state.kind === "idle") await this.#start();
    const state = this.#state;
    if (state.kind !== "running" || directory === undefined)
      return this.#runOneShot(script + ending, timeoutMs);
    const tell = (text: string) =>
      this.#send(state, (text + ending).replaceAll("\n", ";"), timeoutMs);
    if (SHORT_SCRIPT.test(script)) return tell(script);
    try {
      await writeFile(join(directory, this.#file), script, { mode: 0o600 });
    } catch {
      return this.#runOneShot(script + ending, timeoutMs);
    }
    const answer = await tell(`include "./${this.#file}"\n`);
    if (script.length > LARGE_SCRIPT) this.close();
    return answer;
  }

  async #send(
    state: Extract<State, { kind: "running" }>,
    line: string,
    timeoutMs = TIMEOUT_MS,
  ): Promise<NftResponse> {
    const answer = await this.#request(state.child, line, timeoutMs).catch((thrown: unknown) => {
      // Kill the process, or its late output would be mistaken for the next response.
      state.child.kill("SIGKILL");
      this.#onExit(state.child);
      return throwHostError(thrown);
    });
    state.answers += 1;
    if (state.answers >= MAX_RESPONSES) this.close();
    return answer;
  }

  /** Runs a script in its own process through stdin, which also works when the disk is full. */
  async #runOneShot(script: string, timeoutMs: number): Promise<NftResponse> {
    const { command, purpose } = this.#options;
    const { ok, errorText } = await runNft(
      command,
      [...FLAGS[purpose], "-f", "-"],
      script,
      timeoutMs,
    );
    return { ok, errorText };
  }

  /** Stops the process. The next script starts a new one. */
  close(): void {
    clearTimeout(this.#idleTimer);
    if (this.#state.kind === "running") {
      this.#state.child.stdin.end();
      this.#state = { kind: "idle" };
    }
  }

  async #start(): Promise<void> {
    const { command, directory, purpose } = this.#options;
    const [binary = "nft", ...rest] = command;
    if (directory === undefined) return;
    try {
      await mkdir(directory, { recursive: true, mode: 0o700 });
    } catch {
      // Without a directory for script files, each script runs in its own process.
      return;
    }
    const child = spawn(binary, [...rest, ...FLAGS[purpose], "-i"], {
      cwd: directory,
      // Given a home directory, nft saves every line to a history file and rereads it on each
      // start.
      env: { ...process.env, HOME: "/dev/null" },
      // Use a separate process group, so that Ctrl-C can't kill nft during a transaction.
      detached: true,
    });
    child.stderr.setEncoding("utf8");
    child.stdout.resume();
    // Ignore write errors: the `exit` event reports a dead process.
    child.stdin.on("error", () => undefined);
    try {
      await this.#request(child, "", START_TIMEOUT_MS);
    } catch (thrown) {
      child.kill("SIGKILL");
      if (!(thrown instanceof NoResponseError)) throw thrown;
      this.#state = { kind: "one-shot" };
      return;
    }
    this.#state = { kind: "running", child, answers: 0 };
    child.once("exit", () => this.#onExit(child));
    setReferenced(child, false);
  }

  #onExit(child: ChildProcessWithoutNullStreams): void {
    if (this.#state.kind === "running" && this.#state.child === child) {
      this.#state = { kind: "idle" };
    }
  }

  #request(
    child: ChildProcessWithoutNullStreams,
    line: string,
    timeoutMs: number,
  ): Promise<NftResponse> {
    this.#sentinelCount += 1;
    const mark = `${SENTINEL}_${this.#sentinelCount}`;
    const end = new RegExp(`${mark}\\s*\\n\\s*\\^`);
    setReferenced(child, true);
    return new Promise<NftResponse>((resolve, reject) => {
      let text = "";
      const settle = (act: () => void) => {
        clearTimeout(timer);
        child.stderr.off("data", take);
        child.off("close", gone);
        child.off("error", failed);
        setReferenced(child, false);
        act();
      };
      const fail = (why: string) => {
        settle(() =>
          reject(detectHostError(this.#options.command, why) ?? new NoResponseError(why)),
        );
      };
      const take = (part: string) => {
        text += part;
        if (end.test(text.slice(-TAIL))) {
          const errorText = text
            .slice(0, text.lastIndexOf("Error:", text.lastIndexOf(mark)))
            .trim();
          settle(() =>
            resolve({ ok: errorText === "", errorText: errorText.slice(0, STDERR_LIMIT) }),
          );
        } else {
          // The meaning of "busy" depends on the rest of the response.
          const tail = text.slice(-TAIL).replace(/resource busy/gi, "");
          if (detectHostError(this.#options.command, tail) !== undefined) fail(tail);
        }
      };
      const failed = (error: Error) => fail(error.message);
      const gone = () => fail(text.trim() || "the process exited");
      const timer = setTimeout(() => {
        child.kill("SIGKILL");
        fail(`timed out after ${timeoutMs / 1000} s`);
      }, timeoutMs);
      child.stderr.on("data", take);
      child.once("close", gone);
      child.once("error", failed);
      child.stdin.write(`${line}\n${mark}\n`);
    });
  }
}

/** The nft process exited or timed out before it responded. */
class NoResponseError extends Error {}

function throwHostError(thrown: unknown): never {
  const why = messageOf(thrown);
  throw thrown instanceof NoResponseError
    ? new AgentError("backend-unavailable", `nft did not respond: ${why}`)
    : thrown;
}

/**
 * Refs or unrefs the child and its pipes, so that an idle session does not keep the agent alive.
 */
export function setReferenced(child: ChildProcess, wanted: boolean): void {
  for (const each of [child, child.stdin, child.stdout, child.stderr]) {
    // A child's pipes are sockets, but their declared types lack `ref` and `unref`.
    const handle = each as unknown as { ref?: () => void; unref?: () => void } | null;
    if (wanted) handle?.ref?.();
    else handle?.unref?.();
  }
}
