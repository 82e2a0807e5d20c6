import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { createInterface } from "node:readline";
import type { NumberedProbe, Probe } from "../pod/prober.ts";
import { type Pod, podProgram } from "./pods.ts";

export type { Probe } from "../pod/prober.ts";

/** Source ports lie below the ephemeral range. */
const PORTS = { first: 10_000, count: 20_000 };

// Every probe gets a new source port. A reused one could continue a connection that conntrack
// still remembers from an earlier policy.
let probesSent = randomInt(PORTS.count);

/** Sends probes from one pod, over a single `kubectl exec`. */
export class Prober implements Disposable {
  readonly #pod: Pod;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;
  #errors = "";

  constructor(pod: Pod) {
    this.#pod = pod;
    const args = ["exec", "-i", "-n", pod.namespace, pod.name, "--", ...podProgram("prober")];
    this.#child = spawn("kubectl", args);
    this.#child.stdin.on("error", () => {});
    this.#child.stderr.on("data", (text) => {
      this.#errors += text;
    });
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  /** Sends all probes at once. Returns one line for each whose outcome is not the expected one. */
  async mismatches(probes: readonly Probe[]): Promise<string[]> {
    const numbered = probes.map(
      (probe): NumberedProbe => ({
        ...probe,
        localPort: PORTS.first + (probesSent++ % PORTS.count),
      }),
    );
    this.#child.stdin.write(`${JSON.stringify(numbered)}\n`);
    const { done, value } = await this.#lines.next();
    if (done) throw new Error(`the prober in ${this.#pod.id} has ended: ${this.#errors}`);
    const outcomes: string[] = JSON.parse(value);
    return probes.flatMap(({ address, port, protocol, isAllowed }, index) =>
      outcomes[index] === (isAllowed ? "open" : "silent")
        ? []
        : [`${this.#pod.id} → ${address} ${port}/${protocol} is ${outcomes[index]}`],
    );
  }

  [Symbol.dispose](): void {
    this.#child.stdin.end();
  }
}

/** Sends probes from a pod, and throws unless each has the expected outcome. */
export async function assertProbes(from: Pod, probes: readonly Probe[]): Promise<void> {
  using prober = new Prober(from);
  const mismatches = await prober.mismatches(probes);
  if (mismatches.length > 0) throw new Error(mismatches.join("\n"));
}

/** Returns a TCP probe for each address. */
export function tcp(addresses: readonly string[], port: number, isAllowed: boolean): Probe[] {
  return addresses.map((address) => ({ address, port, protocol: "tcp", isAllowed }));
}
