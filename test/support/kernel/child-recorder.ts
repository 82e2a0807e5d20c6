import type { ChildProcess } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";

/** Records the programs that this process starts. */
export class ChildRecorder implements Disposable {
  readonly #children: ChildProcess[] = [];
  readonly #record = (event: unknown): void => {
    this.#children.push((event as { process: ChildProcess }).process);
  };

  constructor() {
    subscribe("child_process", this.#record);
  }

  /** The command lines of the programs that have listed sockets or other programs' rules. */
  get listings(): string[] {
    const lines = this.#children.map(({ spawnargs }) => spawnargs.join(" "));
    return lines.filter((line) => / (--?json|-nt|-Hlntue|-t nat$)/.test(line));
  }

  /** Runs `work`, and returns whether it started nft or wrote to a running one. */
  async usesNft(work: () => Promise<unknown>): Promise<boolean> {
    const written = () =>
      this.#named("nft").map(({ stdin }) => (stdin as Socket | null)?.bytesWritten ?? 0);
    const before = written();
    await work();
    return written().some((bytes, index) => bytes !== before[index]);
  }

  [Symbol.dispose](): void {
    unsubscribe("child_process", this.#record);
  }

  #named(program: string): ChildProcess[] {
    return this.#children.filter(({ spawnargs }) => spawnargs.includes(program));
  }
}
