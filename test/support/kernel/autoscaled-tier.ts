import { BUS_URLS, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import type { Host } from "../lab/host.ts";
import { DEADLINE_MS, Lab } from "../lab/lab.ts";
import { ANSWER_MS } from "./calls.ts";

/** The tier may call this port of the database. */
export const DATABASE_PORT = 5432;
/** Only a host with the label `access=admin` may call this one. */
export const ADMIN_PORT = 5433;
/** Only `lb` may call this port of the tier. */
export const WEB_PORT = 8080;

export const EXPIRE_AFTER_MS = 14_000;
const LEASES = {
  RINGWALL_HEARTBEAT_MS: "1000",
  RINGWALL_STALE_AFTER_MS: "7000",
  RINGWALL_EXPIRE_AFTER_MS: `${EXPIRE_AFTER_MS}`,
};

const RULES = `
{ kind: Ruleset, name: db, scope: role=db, rules: [
  { peers: [role=web], ports: [${DATABASE_PORT}] }, { peers: [access=admin], ports: [${ADMIN_PORT}] }] }
---
{ kind: Ruleset, name: web, scope: role=web, rules: [{ peers: [10.1.200.1], ports: [${WEB_PORT}] }] }
`;

/** One boot disk, on one of the tier's addresses. */
export interface Instance {
  readonly id: string;
  readonly slot: Host;
  readonly stateDir: string;
}

/** An enforced database, and addresses on which disposable web hosts come and go. */
export class AutoscaledTier extends Lab {
  readonly slots: Host[] = [];
  #token = "";
  #disks = 0;

  static async create(size: number): Promise<AutoscaledTier> {
    const tier = await AutoscaledTier.start({
      plane: { settings: { "control-plane": { environment: LEASES } } },
      hosts: {
        db: { labels: "role=db" },
        lb: { addresses: ["10.1.200.1/16"] },
        stranger: { addresses: ["10.1.200.2/16"] },
      },
      ports: [DATABASE_PORT, ADMIN_PORT, WEB_PORT].map((port) => ({ protocol: "tcp", port })),
      documents: RULES,
    });
    return tier.setUp(async () => {
      for (let at = 0; at < size; at += 1) tier.slots.push(await tier.addHost(`slot-${at}`));
      await tier.ringwall("mode db enforced --expect-closed 1 --wait=90");
      await tier.ringwall("mode role=web enforced --expect 0");
      const terms = `--ids web-* --uses 1000 --disposable --labels role=web --agents-url ${BUS_URLS.v4}`;
      tier.#token = await tier.plane.must(`token create ${terms}`.split(" "));
    });
  }

  /** Boots a new disk, without waiting for its agent. */
  async launch(id: string, slot: Host): Promise<Instance> {
    this.#disks += 1;
    const instance = { id, slot, stateDir: this.file(`disk-${this.#disks}`) };
    await slot.nft("flush", "ruleset");
    await slot.forgetFlows();
    this.boot(instance);
    return instance;
  }

  boot({ id, slot, stateDir }: Instance): void {
    const environment = { RINGWALL_JOIN: this.#token };
    slot.startAgent({ stateDir, keys: "", args: ["--workload", id], environment });
  }

  /** Stops the agent as a shutdown does. Only its own mount namespace gets the file that systemd writes. */
  async shutDown({ slot }: Instance): Promise<void> {
    const script = "mount -t tmpfs shutdown /run && touch /run/nologin";
    await runTool("nsenter", ["-t", String(slot.agent.pid), "-m", "sh", "-c", script]);
    await slot.stopAgent();
  }

  /** Waits for the host's first policy. The unit restarts an agent whose join was refused, and so does this. */
  async untilPolicy(instance: Instance): Promise<void> {
    const { slot } = instance;
    const version = async () => {
      if (!slot.isAgentRunning) this.boot(instance);
      return Number((await slot.agent.status())?.version ?? 0);
    };
    await eventually(`a policy on ${instance.id}`, version, (found) => found > 0, DEADLINE_MS);
  }

  /** Waits until a call to the database is answered, or is dropped. */
  async untilCall({ slot }: Instance, port: number, passes: boolean): Promise<void> {
    const call = () => this.probe(slot.name, "db", port, passes ? ANSWER_MS / 20 : 1000);
    const what = `${slot.name} → db:${port} ${passes ? "passes" : "is dropped"}`;
    await eventually(what, call, (outcome) => (outcome !== "silent") === passes, DEADLINE_MS);
  }

  async registered(): Promise<string[]> {
    const { workloads } = await this.json("get workloads");
    return workloads.flatMap(({ id, presence }: { id: string; presence: string }) =>
      presence === "-" ? [] : id,
    );
  }

  async untilRemoved({ id }: Instance): Promise<void> {
    const isGone = (ids: string[]) => !ids.includes(id);
    await eventually(`the removal of ${id}`, () => this.registered(), isGone, DEADLINE_MS);
  }
}
