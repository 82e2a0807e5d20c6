/** Runs Ringwall on a network, and performs steps as an operator would. */
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { BUS_URLS } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { AgentProcess } from "../../../support/kernel/agent-process.ts";
import type { ControlPlane } from "../../../support/plane/control-plane.ts";
import { ADMITTED } from "../../../support/plane/estate.ts";
import type { Document, Step } from "./draw.ts";
import {
  addressesOf,
  GUESTS,
  HOSTS,
  HYPERVISORS,
  type Member,
  type Name,
  type Network,
} from "./network.ts";
import { Sites } from "./sites.ts";

export const DEADLINE_MS = 120_000;

export class Fleet implements AsyncDisposable {
  readonly plane: ControlPlane;
  readonly network: Network;
  readonly sites: Sites;
  /** The quarantined members, with the addresses that `--allow` admits. */
  readonly quarantines = new Map<Member, readonly string[]>();
  /** Guests that have moved, and are still registered with their former host. */
  readonly misplaced = new Set<Member>();
  readonly #agents = new Map<Name, AgentProcess>();
  #isOnTrial = false;
  #lastStep: Step | undefined;

  constructor(plane: ControlPlane, network: Network) {
    this.plane = plane;
    this.network = network;
    this.sites = new Sites(network);
  }

  async start(): Promise<void> {
    await this.sites.serve();
    for (const names of [HOSTS, GUESTS]) {
      await Promise.all(names.map((name) => this.#admit(this.network.get(name))));
    }
    await this.#listGuests();
    for (const name of HOSTS) this.#startAgent(name);
  }

  /** Performs a step. Returns true if `--wait` has promised that it is in force everywhere. */
  async perform(step: Step): Promise<boolean> {
    const { network, plane } = this;
    this.#lastStep = step;
    await this.sites.rotate();
    switch (step.kind) {
      case "commit":
        return this.#apply(step.documents);
      case "trial":
        this.#isOnTrial = true;
        return this.#apply(step.documents, "--confirm-within=10s");
      case "rollback": {
        const history = () => plane.must(["history", "--json"]);
        const hasRollback = (text: string) => /"author": ?"ringwall"/.test(text);
        await eventually("the rollback", history, hasRollback, DEADLINE_MS);
        this.#isOnTrial = false;
        return false;
      }
      case "quarantine": {
        const addresses = step.allow ? addressesOf(network.get(step.allow)) : [];
        const allowed = step.allow === "web" ? ["web"] : addresses;
        this.quarantines.set(network.get(step.name), addresses);
        return this.#commit(["quarantine", step.name, ...allowed.map((each) => `--allow=${each}`)]);
      }
      case "release":
        this.quarantines.delete(network.get(step.name));
        return this.#commit(["quarantine", step.name, "--release"]);
      case "readdress":
        await network.readdress(network.get(step.name));
        await this.#listGuests();
        return false;
      case "move":
        this.misplaced.add(network.get(step.name));
        await network.move(network.get(step.name));
        await this.#listGuests();
        return false;
      case "admit":
        this.misplaced.delete(network.get(step.name));
        await this.#admit(network.get(step.name));
        return false;
      case "drift":
        await this.#drift(network.get(step.name));
        return false;
      case "tunnel":
        await network.replaceTunnel(network.get(step.name), step.device);
        return false;
      case "restart":
        await this.#restartAgent(step.name, step.how);
        return false;
    }
  }

  /**
   * True if the last step may have cost a host its learned addresses. A new agent knows only those
   * in the kernel's sets, and a timed rollback can replace the sets at any moment.
   */
  mayHaveForgotten({ name }: Member): boolean {
    const step = this.#lastStep;
    if (step?.kind !== "restart") return step?.kind === "trial";
    return step.name === name && (step.how === "flush" || this.#isOnTrial);
  }

  /** Returns the warnings and errors of the running agents. */
  warnings(): string[] {
    const lines = [...this.#agents.values()].flatMap(({ log }) => log.split("\n"));
    return lines.filter((line) => /"level":(?:"warn"|"error"|[456]0)/.test(line));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Array.from(this.#agents.values(), (agent) => agent.crash()));
    this.sites[Symbol.dispose]();
  }

  /** Leaves out the modes of quarantined workloads if the commit is refused because of them. */
  async #apply(documents: readonly Document[], ...flags: readonly string[]): Promise<boolean> {
    const apply = (some: readonly Document[]) =>
      this.#commit(
        ["apply", "-f", "-", ...flags],
        some.map((each) => JSON.stringify(each)).join("\n---\n"),
      );
    try {
      return await apply(documents);
    } catch (error) {
      if (!String(error).includes("would lift or change the quarantine")) throw error;
      const modes = Array.from(this.quarantines.keys(), ({ name }) => `mode-${name}`);
      return apply(documents.filter(({ name }) => !modes.includes(name)));
    }
  }

  async #commit(args: readonly string[], input = ""): Promise<boolean> {
    const isFirst = (await this.plane.operator.head()) === undefined;
    const waits = !isFirst && !this.#isOnTrial && this.misplaced.size === 0;
    await this.plane.must([...args, ...(waits ? [`--wait=${DEADLINE_MS / 1000}`] : [])], input);
    return waits;
  }

  async #admit({ name, host }: Member): Promise<void> {
    const flags = host ? ["--host", host.name] : ADMITTED;
    await this.plane.must(["workload", "admit", name, ...flags, `name=${name}`]);
  }

  #guestsFile(host: Name): string {
    return join(this.plane.directory, `${host}.json`);
  }

  async #listGuests(): Promise<void> {
    for (const name of HYPERVISORS) {
      const guests = this.network.members.filter(({ host }) => host?.name === name);
      const entries = guests.map((guest) => [guest.name, addressesOf(guest)]);
      const file = this.#guestsFile(name);
      await writeFile(`${file}.next`, JSON.stringify(Object.fromEntries(entries)));
      await rename(`${file}.next`, file);
    }
  }

  #startAgent(name: Name): AgentProcess {
    const agent = new AgentProcess(this.network.get(name).machine.host, {
      stateDir: join(this.plane.directory, "agents", name),
      natsUrl: name === "hv2" ? BUS_URLS.v6 : BUS_URLS.v4,
      args: [
        `--dns-resolvers=${this.sites.resolvers}`,
        ...(name === "web" ? [] : ["--guests", this.#guestsFile(name)]),
      ],
    });
    this.#agents.set(name, agent);
    return agent;
  }

  /** Deletes a host's policy and DNS tables, and waits until its agent has restored the policies. */
  async #drift({ name, machine }: Member): Promise<void> {
    const list = () => machine.sh("nft list tables | sed -En '/ringwall(_guests)?$/p' | sort");
    const before = await list();
    await machine.sh(
      "nft list tables | sed -En '/ringwall(_guests|_dns)?$/s/^/delete /p' | nft -f -",
    );
    await eventually(`the tables of ${name}`, list, (now) => now === before, DEADLINE_MS);
  }

  /** With `flush`, the agent's tables are deleted while it is down. */
  async #restartAgent(name: Name, how: "stop" | "crash" | "flush"): Promise<void> {
    await this.#agents.get(name)?.[how === "stop" ? "stop" : "crash"]();
    if (how === "flush") {
      await this.network
        .get(name)
        .machine.sh("nft list tables | sed -n '/ringwall/s/^/delete /p' | nft -f -");
    }
    const agent = this.#startAgent(name);
    await eventually(
      `the session of ${name}`,
      () => agent.status(),
      (status) => status?.phase === "open",
      DEADLINE_MS,
    );
  }
}
