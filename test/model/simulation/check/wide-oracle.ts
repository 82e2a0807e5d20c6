import { hash } from "node:crypto";
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import type { Canonical } from "@ringwall/rendered";
import { BodyManifestSchema, type Inputs, PeerSetSchema, type RuleManifest } from "@ringwall/wire";
import { hex, short } from "./hex.ts";
import { Violation } from "./violation.ts";

/** The type byte of a BodyManifest in a digest. */
const BODY_TYPE = 3;

type Members = Pick<RuleManifest, "peers"> & { readonly name: string };

/** Works out which whole policy a body stands for, from everything that CONTENT ever stored. */
export class WideOracle {
  readonly #objects = new Map<string, Uint8Array>();
  readonly #known = new Map<string, string>();

  take({ subject, payload }: StoredRecord): void {
    if (payload.length > 0) this.#objects.set(subject.split(".").at(-2) ?? "", payload);
  }

  /** Returns the digest of a body with the wide sets that were rendered from `inputs`. */
  wholeAt(body: string, inputs: Inputs | undefined): string {
    if (inputs?.wideSets === undefined) return body;
    const list = hex(inputs.wideSets);
    const known = this.#known.get(`${body} ${list}`);
    if (known !== undefined) return known;
    const sets = this.#manifest(list).rules.map(({ id, peers }) => ({
      name: id.slice(0, id.indexOf("/")),
      peers,
    }));
    const whole = this.#whole(body, sets);
    this.#known.set(`${body} ${list}`, whole);
    return whole;
  }

  /** True if `body` was stored, and with the wide sets of `inputs` has the digest `whole`. */
  mayBe(body: string, inputs: Inputs, whole: string): boolean {
    return this.#objects.has(body) && this.wholeAt(body, inputs) === whole;
  }

  /** Returns the members of a stored set. Sets of peers and of endpoints are encoded alike. */
  members(digest: string): Canonical<string[]> | undefined {
    const bytes = this.#objects.get(digest);
    return bytes && (fromBinary(PeerSetSchema, bytes).cidrs as Canonical<string[]>);
  }

  /** Returns the digest of a body with these members. A name that they lack stays. */
  #whole(body: string, sets: readonly Members[]): string {
    if (sets.length === 0) return body;
    const manifest = this.#manifest(body);
    for (const rule of [...manifest.rules, ...manifest.orderedRules.map(({ match }) => match)]) {
      const bytes = rule && this.#objects.get(hex(rule.peers));
      const [first] = bytes ? fromBinary(PeerSetSchema, bytes).cidrs : [];
      const members = sets.find(({ name }) => name === first);
      if (rule && members) rule.peers = members.peers;
    }
    return hash("sha256", Uint8Array.of(BODY_TYPE, ...toBinary(BodyManifestSchema, manifest)));
  }

  #manifest(digest: string) {
    const bytes = this.#objects.get(digest);
    if (bytes === undefined) throw new Violation("I6", `${short(digest)} was never stored`);
    return fromBinary(BodyManifestSchema, bytes);
  }
}
