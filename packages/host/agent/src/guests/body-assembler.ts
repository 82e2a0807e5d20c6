import { failure, type Result, success } from "@ringwall/basics";
import { createHeldBody, type HeldBody } from "@ringwall/guest-tables";
import {
  assembleManifest,
  type Canonical,
  changeSet,
  digestOfManifest,
  RenderedError,
  RulePool,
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
  readonly #bodies = new Map<string, Result<HeldBody>>();
  readonly #sets = new Map<string, Result<Canonical<string[]>>>();
  readonly #manifests = new Map<string, BodyManifest>();

  constructor(held: Iterable<HeldBody>, push: GuestPush) {
    for (const body of held) {
      if (this.#bodies.has(body.digest)) continue;
      this.#bodies.set(body.digest, success(body));
      if (push.manifests.length === 0) continue;
      for (const [digest, set] of body.sets) this.#sets.set(digest, success(set));
    }
    for (const manifest of push.manifests)
      this.#manifests.set(digestOfManifest(manifest), manifest);
    if (push.manifests.length > 0) for (const change of push.sets) this.#addSet(change);
  }

  /** Returns the body with this digest, or the reason why it can't be assembled. */
  body(digest: string): Result<HeldBody> {
    const body = this.#bodies.get(digest) ?? catchRendered(() => this.#assemble(digest));
    this.#bodies.set(digest, body);
    return body;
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

  #assemble(digest: string): Result<HeldBody> {
    const manifest = this.#manifests.get(digest);
    if (manifest === undefined) return failure(`the agent does not have body ${digest}`);
    return success(
      createHeldBody(assembleManifest(manifest, digest, (set) => this.#set(set), 0n, RULES)),
    );
  }
}
