import { setTimeout as delay } from "node:timers/promises";
import type { ThreeServers } from "../../../support/chaos/three-servers.ts";

const PAUSE_MS = 2000;

const POLICY = [
  {
    kind: "Ruleset",
    name: "guarded",
    scope: { app: ["guarded"] },
    rules: [
      {
        name: "in",
        peers: [{ addressGroup: "partners" }],
        entries: [{ protocol: "tcp", ports: ["443"] }],
      },
    ],
  },
  { kind: "Inventory", name: "enforced", selector: { app: ["guarded"] }, mode: "enforced" },
];

/** Makes commits with the CLI, one at a time, and never repeats a command that has failed. */
export class CliWriter {
  /** Every peer that a commit has named, acknowledged or not. */
  readonly ever = new Set<string>();
  /** The messages of the acknowledged commits, in order. */
  readonly acknowledged: string[] = [];
  /** The output of each command that failed. */
  readonly failures: string[] = [];
  /** The peer that the last acknowledged change allows. */
  peer = "";
  readonly #site: ThreeServers;
  #last: Promise<unknown> = Promise.resolve();
  #loop: Promise<void> | undefined;
  #isStopped = false;
  #count = 0;

  constructor(site: ThreeServers) {
    this.#site = site;
  }

  /** Commits the policy, and then keeps changing it. */
  async start(): Promise<void> {
    await this.change(POLICY);
    this.#loop = this.#run();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loop;
  }

  /** Replaces the allowed peer. */
  async change(more: readonly object[] = []): Promise<void> {
    const number = this.ever.size;
    const peer = `10.200.${number >> 8}.${number & 255}/32`;
    this.ever.add(peer);
    const documents = [...more, { kind: "AddressGroup", name: "partners", cidrs: [peer] }];
    const text = documents.map((document) => JSON.stringify(document)).join("\n---\n");
    if (await this.commit(["apply", "-f", "-"], text)) this.peer = peer;
  }

  /** Runs a command that makes one commit, after those in progress. Returns true if it succeeded. */
  commit(args: readonly string[], stdin = ""): Promise<boolean> {
    const message = `commit ${++this.#count}`;
    const done = this.#last.then(async () => {
      const { code, stderr } = await this.#site.ringwall([...args, "--message", message], stdin);
      if (code === 0) this.acknowledged.push(message);
      else this.failures.push(`${message}: ringwall ${args.join(" ")}: ${stderr}`);
      return code === 0;
    });
    this.#last = done;
    return done;
  }

  async #run(): Promise<void> {
    for (await delay(PAUSE_MS); !this.#isStopped; await delay(PAUSE_MS)) await this.change();
  }
}
