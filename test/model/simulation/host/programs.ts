// Replaces node:child_process in the agent's code. A simulated host's only program is nft.
import { EventEmitter } from "node:events";
import type { Host } from "./host.ts";
import { hostOf } from "./hosts.ts";
import type { NftAnswer } from "./kernel.ts";

/** The subset of the stream API that the agent uses. */
class Pipe extends EventEmitter {
  setEncoding(): this {
    return this;
  }

  resume(): this {
    return this;
  }

  pause(): this {
    return this;
  }

  write(): boolean {
    return true;
  }

  end(text = ""): void {
    this.emit("ended", text);
  }
}

/** A simulated nft process. */
class Child extends EventEmitter {
  readonly pid = 1;
  readonly stdin = new Pipe();
  readonly stdout = new Pipe();
  readonly stderr = new Pipe();

  /** Does nothing: the requested command still takes effect. */
  kill(): boolean {
    return true;
  }

  unref(): void {
    // Simulated processes do not keep the event loop alive.
  }
}

export function spawn(program: string, args: readonly string[]): Child {
  const host = hostOf(program);
  const child = new Child();
  if (args.includes("-i")) {
    // Behave like an nft built without interactive mode, so the agent spawns one process per
    // script.
    void host.process.wait(() => end(child, { ok: false, output: "", words: "" }));
    return child;
  }
  child.stdin.once("ended", (script: string) => {
    void host.process.wait(() => run(host, child, args, script));
  });
  return child;
}

function run({ kernel }: Host, child: Child, args: readonly string[], script: string): void {
  if (kernel.trouble === "no nft") {
    child.emit("error", new Error("spawn nft ENOENT"));
    return;
  }
  if (args.includes("--version")) {
    end(child, { ok: true, output: "nftables v1.0.9\n", words: "" });
  } else {
    end(child, kernel.run(script, args.includes("-c")));
  }
}

function end(child: Child, { ok, output, words }: NftAnswer): void {
  if (words !== "") child.stderr.emit("data", words);
  if (output !== "") child.stdout.emit("data", Buffer.from(output));
  child.emit("exit", ok ? 0 : 1, null);
  child.emit("close", ok ? 0 : 1, null);
}
