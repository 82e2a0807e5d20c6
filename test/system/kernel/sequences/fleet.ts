import { rm } from "node:fs/promises";
import { join } from "node:path";
import { BUS_URLS } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import type { AgentProcess } from "../../../support/kernel/agent-process.ts";
import { Lab } from "../../../support/lab/lab.ts";
import { Backups } from "./backups.ts";
import type { ClosedWatch } from "./closed-watch.ts";
import {
  addressesOf,
  GUESTS,
  HOSTS,
  HYPERVISORS,
  type Member,
  type Name,
  Network,
  serviceOf,
} from "./network.ts";
import type { Probe } from "./probes.ts";
import { Sites } from "./sites.ts";
import type { Document, Step } from "./step.ts";

export const DEADLINE_MS = 120_000;

/** Lists a host's tables that enforce policies. */
const POLICY_TABLES =
  "nft list tables | sed -En '/ringwall(_guests|_ports|_quarantine)?$/p' | sort";

/** What a backup holds of the things that the test tracks. */
interface BackedUp {
  readonly quarantines: ReadonlyMap<Member, readonly string[]>;
  readonly registeredHosts: ReadonlyMap<Member, Member>;
}

/** Runs Ringwall on a `Network`, and performs steps as an operator would. */
export class SequenceFleet extends Lab {
  readonly network: Network = new Network(this);
  /** The quarantined members, with the addresses that `--allow` admits. */
  readonly quarantines = new Map<Member, readonly string[]>();
  /** Guests that have moved, and are still registered with their former host. */
  readonly misplaced = new Set<Member>();
  /** The situations that the restores have met. */
  readonly reached = new Set<"lost quarantine" | "lost release">();
  /** From a restore until its state is accepted: the time of the restore, in Unix milliseconds. */
  restoredAtMs: number | undefined;
  readonly #backups = new Backups(this.plane);
  #registeredHosts = new Map<Member, Member>();
  #backedUp: BackedUp = { quarantines: new Map(), registeredHosts: new Map() };
  #sites: Sites | undefined;
  #isOnTrial = false;
  #lastStep: Step | undefined;

  /** Builds the network, and starts the agents. Nothing is committed yet. */
  static async open(): Promise<SequenceFleet> {
    const fleet = await SequenceFleet.start();
    return fleet.setUp(async () => {
      await fleet.network.build();
      await fleet.sites.serve();
      for (const names of [HOSTS, GUESTS])
        await Promise.all(names.map((name) => fleet.#admit(fleet.network.get(name))));
      await fleet.#listGuests();
      for (const name of HOSTS) fleet.#startAgent(name);
    });
  }

  get sites(): Sites {
    this.#sites ??= this.use(new Sites(this.network));
    return this.#sites;
  }

  /** Performs a step. Returns true if `--wait` has promised that it is in force everywhere. */
  async perform(step: Step, watch: ClosedWatch): Promise<boolean> {
    const { network } = this;
    this.#lastStep = step;
    await this.sites.rotate();
    switch (step.kind) {
      case "commit":
        return this.#apply(step.documents);
      case "trial":
        this.#isOnTrial = true;
        return this.#apply(step.documents, "--confirm-within=10s");
      case "rollback": {
        const waiting = () => this.#backups.waiting();
        await eventually("the rollback", waiting, (found) => found === undefined, DEADLINE_MS);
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
        await watch.without(() => this.#drift(network.get(step.name)));
        return false;
      case "tunnel":
        await network.replaceTunnel(network.get(step.name), step.device);
        return false;
      case "restart":
        await this.#restartAgent(network.get(step.name), step.how, watch);
        return false;
      case "reboot":
        await this.#reboot(network.get(step.name), watch);
        return false;
      case "backup":
        await this.#backups.backUp();
        this.#noteBackup();
        return false;
      case "pending-backup":
        this.#isOnTrial = true;
        await this.#backups.backUpPending((flag) => this.#apply(step.documents, flag));
        this.#isOnTrial = false;
        this.#noteBackup();
        return false;
      case "restore":
        await this.#backups.restore();
        this.restoredAtMs = Date.now();
        return false;
      case "accept":
        await this.#backups.accept();
        this.#noteAcceptance();
        return false;
    }
  }

  /**
   * True if the last step may have cost a host its learned addresses. A new agent knows only those
   * in the kernel's sets, and a timed rollback can replace the sets at any moment.
   */
  mayHaveForgotten({ name }: Member): boolean {
    const step = this.#lastStep;
    if (step?.kind === "reboot") return step.name === name;
    if (step?.kind !== "restart") return step?.kind === "trial";
    return step.name === name && (step.how === "flush" || this.#isOnTrial);
  }

  /** States what a quarantine promises, without the help of the product. */
  isIsolated({ from, to, attempt }: Probe): boolean {
    const isolates = (member: Member | undefined) =>
      member !== undefined &&
      !this.misplaced.has(member) &&
      this.quarantines.get(member)?.includes(attempt.source) === false;
    return from !== to.host && [from, to, from.host, to.host].some(isolates);
  }

  /** Returns the warnings and errors of the running agents. */
  warnings(): string[] {
    const lines = HOSTS.flatMap((name) => this.host(name).agent.log.split("\n"));
    return lines.filter((line) => /"level":(?:"warn"|"error"|[456]0)/.test(line));
  }

  /** Leaves out the modes of quarantined workloads if the commit is refused because of them. */
  async #apply(documents: readonly Document[], ...flags: readonly string[]): Promise<boolean> {
    const apply = (some: readonly Document[]) =>
      this.#commit(
        // After a rollback or a release, the modes count as set outside a file.
        ["apply", "-f", "-", "--allow-drift", "a random step", ...flags],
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

  #noteBackup(): void {
    const quarantines = new Map(this.quarantines);
    this.#backedUp = { quarantines, registeredHosts: new Map(this.#registeredHosts) };
  }

  /** The backup's quarantines join the present ones, and its registry replaces the present one. */
  #noteAcceptance(): void {
    const { quarantines, registeredHosts } = this.#backedUp;
    this.restoredAtMs = undefined;
    for (const member of this.quarantines.keys())
      if (!quarantines.has(member)) this.reached.add("lost quarantine");
    for (const [member, allowed] of quarantines) {
      if (!this.quarantines.has(member)) this.reached.add("lost release");
      this.quarantines.set(member, allowed);
    }
    this.#registeredHosts = new Map(registeredHosts);
    for (const [guest, host] of registeredHosts) if (guest.host !== host) this.misplaced.add(guest);
  }

  async #admit(member: Member): Promise<void> {
    const { name, host } = member;
    if (host) this.#registeredHosts.set(member, host);
    await this.admit(name, `name=${name}`, host?.name);
  }

  #runtimeDirectory(host: Name): string {
    return join(this.host(host).directory, "run");
  }

  async #listGuests(): Promise<void> {
    for (const name of HYPERVISORS) {
      const guests = this.network.members.filter(({ host }) => host?.name === name);
      const entries = guests.map((guest) => [
        guest.name,
        { addresses: addressesOf(guest), services: [serviceOf(guest.name)] },
      ]);
      await this.host(name).listGuests(Object.fromEntries(entries));
    }
  }

  #startAgent(name: Name): AgentProcess {
    return this.host(name).startAgent({
      environment: { RUNTIME_DIRECTORY: this.#runtimeDirectory(name) },
      natsUrl: name === "hv2" ? BUS_URLS.v6 : BUS_URLS.v4,
      args: [`--dns-resolvers=${this.sites.resolvers}`],
    });
  }

  /** Deletes a host's policy and DNS tables, and waits until its agent has restored the policies. */
  #drift(host: Member): Promise<void> {
    return this.#loseTables(host, "ringwall(_guests|_dns)?$", async () => {});
  }

  /** With `flush`, the agent's tables are deleted while it is down. */
  async #restartAgent(
    host: Member,
    how: "stop" | "crash" | "flush",
    watch: ClosedWatch,
  ): Promise<void> {
    await host.machine.stopAgent(how === "stop" ? "stop" : "crash");
    const start = () => this.#startSession(host.name);
    await (how === "flush"
      ? watch.without(() => this.#loseTables(host, "ringwall", start))
      : start());
  }

  /** Deletes the tables that match `pattern`, and waits until the policies are back after `repair`. */
  async #loseTables(
    { name, machine }: Member,
    pattern: string,
    repair: () => Promise<void>,
  ): Promise<void> {
    const list = () => machine.sh(POLICY_TABLES);
    const before = await list();
    await machine.sh(`nft list tables | sed -En '/${pattern}/s/^/delete /p' | nft -f -`);
    await repair();
    await eventually(`the tables of ${name}`, list, (now) => now === before, DEADLINE_MS);
  }

  /** Loses what a reboot loses, loads the boot rules, and tries the closed connections before the agent starts. */
  async #reboot(host: Member, watch: ClosedWatch): Promise<void> {
    const { name, machine } = host;
    await machine.stopAgent("crash");
    await watch.without(async () => {
      await rm(this.#runtimeDirectory(name), { recursive: true, force: true });
      await machine.sh(`nft flush ruleset; conntrack -F; conntrack -F -f ipv6
        for file in ${machine.stateDir}/boot*.nft; do nft -f "$file"; done`);
      await this.network.startGuests(host);
      await watch.tryAll();
    });
    await this.#startSession(name);
  }

  async #startSession(name: Name): Promise<void> {
    const agent = this.#startAgent(name);
    await eventually(
      `the session of ${name}`,
      () => agent.status(),
      (status) => status?.phase === "open",
      DEADLINE_MS,
    );
  }
}
