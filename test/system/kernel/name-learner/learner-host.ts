import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Worker } from "node:worker_threads";
import { runProgram } from "@ringwall/basics/run-program";
import {
  createNameLearner,
  DNS_TABLE,
  learningChains,
  type NameLearner,
  type NameLearnerOptions,
  nameSetName,
  nameSets,
} from "@ringwall/domain-names";
import { elementCommands, fullScript, TableDriver, toScript } from "@ringwall/nftables";
import { lookUp } from "../../../support/dns/client.ts";
import { setNames } from "../../../support/dns/resolver.ts";

export const RESOLVER = "127.0.0.1";
export const PATTERN = "*.allowed.test";
export const TABLE = "inet first";

export async function sh(script: string, input = ""): Promise<string> {
  const { ok, output, errorText } = await runProgram("sh", ["-ec", script], input, 100_000);
  assert(ok, errorText);
  return output;
}

/** The test's timeout is the deadline. */
export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await sleep(50);
}

/** A learner with tables that have nothing but name sets. */
export class LearnerHost {
  readonly workers: Worker[] = [];
  readonly problems: (string | undefined)[] = [];
  learner: NameLearner = this.#create({});
  #serial = 0;

  constructor() {
    process.on("worker", (worker) => this.workers.push(worker));
  }

  /** A process's first netlink socket has its id, which is the second column. */
  get relayPid(): number {
    const [, pid] = readFileSync("/proc/net/netfilter/nfnetlink_queue", "utf8").trim().split(/\s+/);
    assert.match(
      readFileSync(`/proc/${pid}/status`, "utf8"),
      new RegExp(`PPid:\\s+${process.pid}\n`),
    );
    return Number(pid);
  }

  async restart(options: Partial<NameLearnerOptions> = {}): Promise<void> {
    await this.learner.close();
    this.learner = this.#create(options);
  }

  /** Replaces a table. `meanwhile` runs after its addresses were read. */
  async load(patterns = [PATTERN], name = TABLE, meanwhile?: () => Promise<void>): Promise<void> {
    const demand = { patterns, clients: [], otherGuests: [] };
    await this.learner.prepare(name, demand);
    const fill = [...(await this.learner.addressesOf(patterns))].flatMap(([pattern, elements]) =>
      elementCommands("add", name, nameSetName(pattern, "ip"), elements),
    );
    await meanwhile?.();
    const table = {
      name,
      addressSets: [],
      dynamicSets: nameSets(patterns),
      chains: learningChains(patterns),
    };
    await sh("nft -f -", fullScript(table) + toScript(fill));
    await this.learner.commit(name, demand, patterns);
  }

  /** Looks up a new name, and returns its new address. */
  async ask({ pattern = PATTERN, resolver = RESOLVER, ttl = 3600 } = {}): Promise<string> {
    const n = ++this.#serial;
    const [name, address] = [pattern.replace("*", `n${n}`), `198.18.${n >> 8}.${n & 0xff}`];
    await setNames({ [name]: { addresses: [address], ttl } });
    assert.deepEqual((await lookUp({ resolver, name })).addresses, [address]);
    return address;
  }

  /** Returns the seconds that the kernel gives each address. */
  async listed(pattern = PATTERN, table = TABLE): Promise<Map<string, number>> {
    const listed = await new TableDriver({ table }).lister.listElements(nameSetName(pattern, "ip"));
    // Every element of a name set has a timeout.
    const elements = listed as { elem: { val: string; expires: number } }[];
    return new Map(elements.map(({ elem }) => [elem.val, elem.expires]));
  }

  async learns(resolver = RESOLVER): Promise<boolean> {
    const address = await this.ask({ resolver });
    return (await this.listed()).has(address);
  }

  async hasDnsTable(): Promise<boolean> {
    return (await new TableDriver({ table: DNS_TABLE }).lister.listTerse()) !== undefined;
  }

  dnsSet(name: string): Promise<readonly unknown[]> {
    return new TableDriver({ table: DNS_TABLE }).lister.listElements(name);
  }

  #create(options: Partial<NameLearnerOptions>): NameLearner {
    const log = (_: string, message: string) => process.stdout.write(`${message}\n`);
    const learner = createNameLearner({
      resolvers: [RESOLVER],
      graceMs: 0,
      observe: false,
      log,
      ...options,
    });
    learner.watch(() => {
      if (learner.problem !== this.problems.at(-1)) this.problems.push(learner.problem);
    });
    return learner;
  }
}
