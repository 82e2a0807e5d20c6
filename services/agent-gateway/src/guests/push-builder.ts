import { create, toBinary } from "@bufbuild/protobuf";
import { sameInputs } from "@ringwall/streams";
import {
  fromHex,
  type GuestHead,
  type GuestPush,
  GuestPushSchema,
  type Inputs,
  varint,
  type WideSet,
} from "@ringwall/wire";
import type { SetChangeCache } from "../content/set-change-cache.ts";
import type { NamedSets } from "../content/wide-list.ts";
import type { Guest } from "../session/session.ts";
import type { ForeignClosing } from "./foreign-closing.ts";
import type { HostObjects, ObjectGroup } from "./host-objects.ts";
import type { ReadyHead } from "./hosted-guests.ts";
import { StepBuilder } from "./step-builder.ts";

/** Protobuf tags of the GuestPush fields whose values are already encoded. */
const MANIFEST_TAG = 0x0a;
const SET_TAG = 0x12;

/** What a push says about workloads that are not the host's guests. */
type AboutOthers = ForeignClosing & Pick<GuestPush, "fleetAddresses">;

/** Builds one encoded GuestPush, in which each object that the host lacks appears once. */
export class PushBuilder {
  readonly #objects: HostObjects;
  readonly #changes: SetChangeCache;
  readonly #included = new Set<string>();
  /** The bodies whose sets were added. */
  readonly #bodies = new Set<string>();
  readonly #steps = new StepBuilder();
  readonly #fields: Uint8Array[] = [];
  readonly #heads: GuestHead[] = [];
  readonly #inputs: Inputs[] = [];
  /** By the index of the inputs and the name. */
  readonly #wideSets = new Map<string, WideSet>();
  /** The index of the inputs for which each selection of wide sets was added last. */
  readonly #selections = new Map<NamedSets, number>();
  #objectBytes = 0;

  constructor(objects: HostObjects, changes: SetChangeCache) {
    this.#objects = objects;
    this.#changes = changes;
  }

  /** Size of the manifests and sets so far. */
  get objectBytes(): number {
    return this.#objectBytes;
  }

  /** Adds a guest's head and the objects that it needs. Add the heads with `isWhole` first. */
  add(guest: Guest, ready: ReadyHead): "step" | "head" {
    const { body, isWhole, inputs } = ready;
    const inputsIndex = this.#indexOf(inputs);
    const isStep = this.#steps.add(guest, ready, inputsIndex);
    if (isWhole || !this.#objects.has(body.digest)) {
      if (!isStep) this.#addObject(MANIFEST_TAG, body.digest, () => body.manifest);
      this.#addSets(body, isWhole, guest.placement.onHost);
    }
    this.#addWideSets(ready, inputsIndex, guest.placement.setsOnHost);
    if (isStep) return "step";
    this.#addHead(guest, ready, inputsIndex);
    return "head";
  }

  /** Returns the encoded push. `networks` is separated by commas, or undefined if unchanged. */
  finish(gone: string[], networks: string | undefined, others: AboutOthers): Uint8Array {
    const rest = create(GuestPushSchema, {
      heads: this.#heads,
      inputs: this.#inputs,
      wideSets: [...this.#wideSets.values()],
      gone,
      ...this.#steps.finish(),
      ...others,
      ...(networks !== undefined && { networks: { cidrs: splitList(networks) } }),
    });
    return Buffer.concat([...this.#fields, toBinary(GuestPushSchema, rest)]);
  }

  #addWideSets({ wideSets, isWhole }: ReadyHead, inputsIndex: number, own?: NamedSets): void {
    if (wideSets === undefined || this.#selections.get(wideSets) === inputsIndex) return;
    this.#selections.set(wideSets, inputsIndex);
    this.#addSets(wideSets, isWhole, own);
    for (const [name, { digest }] of wideSets.sets) {
      const entry = { inputsIndex, name, peers: fromHex(digest) };
      this.#wideSets.set(`${inputsIndex} ${name}`, { $typeName: "ringwall.v1.WideSet", ...entry });
    }
  }

  /** Adds the sets that the host lacks, or all if `isWhole`. `own` is what the guest had before. */
  #addSets(body: ObjectGroup, isWhole: boolean, own: ObjectGroup | undefined): void {
    if (this.#bodies.has(body.digest)) return;
    this.#bodies.add(body.digest);
    for (const [key, set] of body.sets) {
      if (!isWhole && this.#objects.has(set.digest)) continue;
      const base = isWhole ? undefined : this.#objects.baseFor(key, own);
      this.#addObject(SET_TAG, set.digest, () => this.#changes.encode(base, set));
    }
  }

  #addHead(
    { agent, placement }: Guest,
    { head, body, record }: ReadyHead,
    inputsIndex: number,
  ): void {
    // A plain literal is faster than `create`, which looks up each field by name.
    this.#heads.push({
      $typeName: "ringwall.v1.GuestHead",
      workload: agent.workload,
      epoch: head.epoch,
      version: BigInt(head.version),
      digest: body.digestBytes,
      inputsIndex,
      addresses: splitList(record.addresses),
      instance: record.instance,
      number: placement.number,
    });
  }

  /** Adds an object, unless the push already has it. */
  #addObject(tag: number, digest: string, encode: () => Uint8Array): void {
    if (this.#included.has(digest)) return;
    this.#included.add(digest);
    const bytes = encode();
    const prefix = new Uint8Array(6);
    prefix[0] = tag;
    this.#fields.push(prefix.subarray(0, varint(prefix, 1, bytes.length)), bytes);
    this.#objectBytes += bytes.length;
  }

  #indexOf(inputs: Inputs): number {
    const index = this.#inputs.findIndex((known) => sameInputs(known, inputs));
    return index >= 0 ? index : this.#inputs.push(inputs) - 1;
  }
}

function splitList(text: string): string[] {
  return text === "" ? [] : text.split(",");
}
