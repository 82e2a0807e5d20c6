import { failure, type Result, success } from "@ringwall/basics";
import { type BodyWithSets, createBodyWithSets } from "@ringwall/guest-tables";
import {
  assembleManifest,
  bodyDigest,
  type Canonical,
  changeSet,
  digestOfManifest,
  RenderedError,
  RulePool,
  wideSetNames,
  withWideSets,
} from "@ringwall/rendered";
import { type BodyManifest, type GuestPush, type SetChange, SetKind, toHex } from "@ringwall/wire";
import { catchRendered } from "../rendered-result.ts";

const RULES = new RulePool();

/**
 * Assembles the bodies of one push from its objects and those that the agent holds. Each set and
 * body is built and verified once, however many guests use it.
 */
export class BodyAssembler {
  /** By hex digest: the object, or the reason why it could not be built. */
  readonly #bodies = new Map<string, Result<BodyWithSets>>();
  readonly #sets = new Map<string, Result<Canonical<string[]>>>();
  readonly #manifests = new Map<string, BodyManifest>();
  /** By the index of the inputs and the name: the hex digest of a wide set. */
  readonly #wideSets = new Map<string, string>();
  /** By the index of the inputs and the digest of the body that names wide sets. */
  readonly #joined = new Map<string, Result<BodyWithSets>>();

  constructor(held: Iterable<BodyWithSets>, push: GuestPush) {
    const needsSets = push.manifests.length + push.wideSets.length > 0;
    for (const { inputsIndex, name, peers } of push.wideSets)
      this.#wideSets.set(`${inputsIndex} ${name}`, toHex(peers));
    for (const body of held) {
      if (this.#bodies.has(body.digest)) continue;
      this.#bodies.set(body.digest, success(body));
      if (!needsSets) continue;
      for (const [digest, set] of body.sets) this.#sets.set(digest, success(set));
    }
    for (const manifest of push.manifests)
      this.#manifests.set(digestOfManifest(manifest), manifest);
    if (needsSets) for (const change of push.sets) this.#addSet(change);
  }

  /** Returns the body with this digest, or the reason why it can't be assembled. */
  body(digest: string): Result<BodyWithSets> {
    const body = this.#bodies.get(digest) ?? catchRendered(() => this.#assemble(digest));
    this.#bodies.set(digest, body);
    return body;
  }

  /** Returns a body with the members of the wide sets that it names, or the same body if it names none. */
  withWideSets(body: BodyWithSets, inputsIndex: number): Result<BodyWithSets> {
    if (wideSetNames(body.policy).length === 0) return success(body);
    const key = `${inputsIndex} ${body.digest}`;
    const joined = this.#joined.get(key) ?? catchRendered(() => this.#join(body, inputsIndex));
    this.#joined.set(key, joined);
    return joined;
  }

  #join({ policy }: BodyWithSets, inputsIndex: number): Result<BodyWithSets> {
    const membersOf = (name: string) => {
      const digest = this.#wideSets.get(`${inputsIndex} ${name}`);
      return digest === undefined ? undefined : this.#set(digest);
    };
    const joined = withWideSets(policy, membersOf, RULES);
    // Guests with the same digest share one object.
    const known = this.#bodies.get(bodyDigest(joined));
    const body = known?.ok ? known.value : createBodyWithSets(joined);
    this.#bodies.set(body.digest, success(body));
    return success(body);
  }

  #addSet({ kind, from, to, added, removed }: SetChange): void {
    const digest = toHex(to);
    if (this.#sets.get(digest)?.ok) return;
    const build = () => {
      if (kind !== SetKind.PEERS && kind !== SetKind.ENDPOINTS) {
        return failure(`set ${digest} has a type that this agent does not support`);
      }
      const base = from.length === 0 ? undefined : this.#set(toHex(from));
      const name = kind === SetKind.PEERS ? "peers" : "endpoints";
      return success(changeSet(base, { kind: name, added, removed, digest }));
    };
    this.#sets.set(digest, catchRendered(build));
  }

  #set(digest: string): Canonical<string[]> {
    const set = this.#sets.get(digest) ?? failure(`the agent does not have set ${digest}`);
    if (!set.ok) throw new RenderedError("missing-content", set.reason);
    return set.value;
  }

  #assemble(digest: string): Result<BodyWithSets> {
    const manifest = this.#manifests.get(digest);
    if (manifest === undefined) return failure(`the agent does not have body ${digest}`);
    return success(
      createBodyWithSets(assembleManifest(manifest, digest, (set) => this.#set(set), 0n, RULES)),
    );
  }
}
