import { AgentError } from "@ringwall/basics";
import type { GuestBackend, GuestTable } from "@ringwall/guest-tables";
import type { BodyDigest } from "@ringwall/wire";
import { idleSurvey } from "../../testing/idle-survey.ts";

/** A backend whose faults and timing a test controls. */
export class FaultyBackend implements GuestBackend {
  readonly tables: GuestTable[] = [];
  readonly refuses = new Set<BodyDigest>();
  gate: Promise<void> = Promise.resolve();
  isBroken = false;
  bypass = "";
  drift = 0;
  version = "nftables v1.0.6";
  foreign: readonly string[] = [];
  changed = () => {};

  async install(table: GuestTable) {
    await this.gate;
    if (this.isBroken) throw new AgentError("backend-unavailable", "nft is missing");
    const refused = table.bodies.filter(({ digest }) => this.refuses.has(digest));
    if (refused.length === 0) this.tables.push(table);
    return new Map(refused.map(({ digest }) => [digest, "too large"]));
  }
  current = async () => undefined;
  findBypass = async () => this.bypass;
  survey = { ...idleSurvey(), findForeignNetworks: async () => this.foreign };
  repairDrift = async () => ({ repaired: this.drift, detail: "table missing" });
  validatorVersion = async () => this.version;
  remove = async () => {};
  watch(changed: () => void) {
    this.changed = changed;
    return () => {};
  }
}
