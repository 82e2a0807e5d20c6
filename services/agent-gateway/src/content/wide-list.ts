import { hash } from "node:crypto";
import {
  type Canonical,
  type ContentSet,
  listedSets,
  RulePool,
  withWideSets,
} from "@ringwall/rendered";
import { fromHex, memoize, type WorkloadPolicy } from "@ringwall/wire";
import type { Body } from "./body.ts";

/** The length of a set's fingerprint in STATUS, in hex digits: half for its name, and half for its members. */
const FINGERPRINT_DIGITS = 16;
const HALF = FINGERPRINT_DIGITS / 2;

const RULES = new RulePool();

/** Stands for sets that a host has not acknowledged in its session. No list has it. */
export const UNKNOWN_FINGERPRINT: Uint8Array<ArrayBuffer> = new Uint8Array(HALF);

/** The wide sets that one body names, with the members that they have in one render. */
export interface NamedSets {
  /** `BodyObjects.wideNames` of that body. */
  readonly names: string;
  /** Equal for equal names and members. */
  readonly digest: string;
  /** What STATUS says of each set. */
  readonly fingerprints: readonly string[];
}

/** Returns the list of wide sets that a body holds. */
export const wideListOf: (body: Body) => WideList = memoize((body: Body) => new WideList(body));

/** The wide sets of one render. */
export class WideList {
  readonly digest: string;
  readonly #sets: ReadonlyMap<string, ContentSet>;
  /** By their first halves. */
  readonly #fingerprints: ReadonlyMap<string, string>;
  readonly #selections = new Map<string, NamedSets | undefined>();

  /** Returns a body's policy with these sets. Call it only if `select` finds them all. */
  readonly join: (policy: WorkloadPolicy) => Canonical<WorkloadPolicy> = memoize(
    (policy: WorkloadPolicy) =>
      withWideSets(policy, (name) => this.#sets.get(name)?.members, RULES),
  );

  constructor({ digest, policy }: Body) {
    this.digest = digest;
    this.#sets = listedSets(policy);
    this.#fingerprints = new Map(
      [...this.#sets].map(fingerprintOf).map((each) => [each.slice(0, HALF), each]),
    );
  }

  /** Returns the sets with these names, which are separated by commas. Undefined if the list lacks one. */
  select(names: string): NamedSets | undefined {
    if (!this.#selections.has(names)) this.#selections.set(names, this.#select(names));
    return this.#selections.get(names);
  }

  /** True if a fingerprint is of the listed members. Undefined if the list has no set of that name. */
  matches(fingerprint: string): boolean | undefined {
    const listed = this.#fingerprints.get(fingerprint.slice(0, HALF));
    return listed === undefined ? undefined : listed === fingerprint;
  }

  #select(names: string): NamedSets | undefined {
    const sets = new Map<string, ContentSet>();
    for (const name of names.split(",")) {
      const set = this.#sets.get(name);
      if (set === undefined) return undefined;
      sets.set(name, set);
    }
    const digests = [...sets.values()].map(({ digest }) => digest);
    const digest = hash("sha256", `${names} ${digests}`);
    return { names, digest, fingerprints: [...sets].map(fingerprintOf) };
  }
}

/** Encodes sets as `WorkloadStatus.wideSets`. Undefined if there are none. */
export function encodeFingerprints(
  all: Iterable<NamedSets | undefined>,
): Uint8Array<ArrayBuffer> | undefined {
  const distinct = new Set([...new Set(all)].flatMap((sets) => sets?.fingerprints ?? []));
  return distinct.size === 0 ? undefined : fromHex([...distinct].sort().join(""));
}

/** Splits `WorkloadStatus.wideSets`, in hex, into fingerprints. */
export function splitFingerprints(text: string): string[] {
  return Array.from({ length: Math.floor(text.length / FINGERPRINT_DIGITS) }, (_, at) =>
    text.slice(at * FINGERPRINT_DIGITS, (at + 1) * FINGERPRINT_DIGITS),
  );
}

function fingerprintOf([name, { digest }]: readonly [string, ContentSet]): string {
  return hash("sha256", name).slice(0, HALF) + digest.slice(0, HALF);
}
