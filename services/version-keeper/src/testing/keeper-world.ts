import { createHash } from "node:crypto";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Reducer } from "@ringwall/actor";
import { readConfigRecord } from "@ringwall/streams";
import { type SimActor, SimBus } from "@ringwall/testkit";
import {
  answerOf,
  type CallName,
  type CallRequestInit,
  type CallResponse,
  type CommitRequestSchema,
  type Inputs,
  Layer,
  requestBytes,
} from "@ringwall/wire";
import { createKeeper } from "../keeper.ts";
import { Feeder } from "./feeder.ts";
import { serviceFile } from "./rig.ts";
import { VersionChecker } from "./version-checker.ts";

export const OPTIONS = {
  checkpointRecords: 10,
  checkpointMs: 2000,
  checkpointLookMs: 100,
  heldCheckMs: 500,
  wantFullMs: 100,
  catchUpMs: 1000,
};

const WORKLOADS = Array.from({ length: 12 }, (_, index) => `w${index}`);

/** Keepers on a simulated bus. */
export class KeeperWorld {
  readonly bus: SimBus;
  readonly keepers: SimActor[];
  feeder: Feeder | undefined;
  checker = new VersionChecker();
  #checked = 0;
  #port = 442;
  #head = new Uint8Array(0);

  constructor(seed: number, keepers: number) {
    this.bus = new SimBus({ seed });
    this.keepers = Array.from({ length: keepers }, (_, index) =>
      this.bus.spawn(`keeper-${index}`, {
        create: (life) => this.keeper(`k${index}l${life}`),
        mayCrash: true,
      }),
    );
  }

  /** Starts a renderer's stand-in, whose batches are from a commit, and checks VERSIONS after each step. */
  feed(inputs: Inputs): void {
    const { names } = this.bus;
    this.bus.spawn("registry", { create: () => registry(names.registryWorkload(0, "x")) });
    const feeder = new Feeder(names, inputs, WORKLOADS);
    this.feeder = feeder;
    this.bus.spawn("feeder", { create: () => feeder });
    this.bus.onStep(() => this.#check());
  }

  keeper(instance: string): Reducer {
    const { names } = this.bus;
    return createKeeper({ names, instance, environment: "prod", options: OPTIONS });
  }

  #check(): void {
    const stream = this.bus.stream("VERSIONS");
    for (; this.#checked < stream.lastSequence; this.#checked += 1) {
      const record = stream.at(this.#checked + 1);
      if (record?.subject === this.bus.names.versions) this.checker.take(record);
    }
  }

  /** Wipes VERSIONS and resets the checker. */
  wipeVersions(): void {
    this.bus.wipe(["VERSIONS"]);
    this.checkAnew();
  }

  /** Call after VERSIONS was rolled back. */
  checkAnew(): void {
    this.checker = new VersionChecker();
    this.#checked = 0;
  }

  commit(): Inputs {
    return this.change({});
  }

  /** Counts the revert commits in CONFIG. */
  takenBack(): number {
    const stream = this.bus.stream("CONFIG");
    const records = Array.from({ length: stream.lastSequence }, (_, at) => stream.at(at + 1));
    return records.filter((record) => {
      const read = record && readConfigRecord(record);
      return read?.case === "commit" && read.value.takesBack.length > 0;
    }).length;
  }

  /** Commits a change to a service's port. */
  change(more: MessageInitShape<typeof CommitRequestSchema>): Inputs {
    this.#port += 1;
    const { path, text = "" } = serviceFile("web", this.#port);
    const data = new TextEncoder().encode(text);
    const sha256 = new Uint8Array(createHash("sha256").update(data).digest());
    const blob = { sha256, index: 0, count: 1, data };
    this.call("config.blob", blob);
    const puts = [{ layer: Layer.CORE, path, sha256, size: BigInt(data.length) }];
    const expectedParent = this.#head;
    const request = { author: "sim", environment: "prod", puts, expectedParent, ...more };
    const { result } = this.call("config.commit", request);
    if (result.case !== "accepted" || result.value.inputs === undefined) {
      throw new Error(`a commit was answered with ${result.case}`);
    }
    this.#head = new Uint8Array(result.value.inputs.commitId);
    return result.value.inputs;
  }

  call<Name extends CallName>(name: Name, request: CallRequestInit<Name>): CallResponse<Name> {
    const subject = this.bus.names.api(name);
    this.bus.runUntil("a listener", () => this.bus.core.hasListener(subject));
    const answer = this.bus.request(subject, requestBytes(name, request));
    this.bus.runUntil(
      "an answer",
      () => answer.payload !== undefined || answer.failed !== undefined,
    );
    if (answer.payload === undefined) throw new Error(`${name}: ${answer.failed}`);
    return answerOf(name, answer.payload);
  }

  /** Stops faults and changes, then waits until the log matches the feeder. */
  settle(): void {
    this.bus.setFaults({});
    for (const keeper of this.keepers) {
      keeper.thaw();
      keeper.start();
    }
    if (this.feeder) this.feeder.changes = false;
    this.bus.runUntil("the log to agree", () => this.agrees(), 120_000);
  }

  agrees(): boolean {
    const bodies = this.feeder?.bodies ?? new Map<string, string>();
    const alive = [...this.checker.log.heads].filter(([, { digest }]) => digest !== "");
    return (
      alive.length === bodies.size && alive.every(([id, { digest }]) => bodies.get(id) === digest)
    );
  }
}

/** Keeps REGISTRY ahead of the feeder's revisions. */
function registry(subject: string): Reducer {
  let count = 0;
  const write = () => {
    count += 1;
    return {
      kind: "append" as const,
      tag: "write",
      stream: "REGISTRY",
      subject,
      payload: new Uint8Array(1),
    };
  };
  return {
    step: (message: { kind: string }) =>
      (message.kind === "start" || message.kind === "appended") && count < 3_000 ? [write()] : [],
  };
}
