import { toBinary } from "@bufbuild/protobuf";
import type { Task } from "@ringwall/actor";
import { type Content, decodeManifest, joinManifest, manifestDigest } from "@ringwall/rendered";
import { readObject } from "@ringwall/streams";
import { type BodyManifest, BodyManifestSchema } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";

/**
 * Gives the last body of a refused guest the members that its wide sets had. Later members beside its
 * old rules could allow what no policy did.
 */
export class WholeBodies {
  readonly #context: RendererContext;
  /** The list of wide sets that was asked for last, and the results for it by body. */
  #known:
    | { readonly digest: string; readonly list: BodyManifest; bodies: Map<string, Content> }
    | undefined;

  constructor(context: RendererContext) {
    this.#context = context;
  }

  /**
   * Returns the manifest of a stored body with the sets of the list `wideSets`. Returns undefined if that
   * changes nothing, or if CONTENT lacks either. Throws EffectFailed.
   */
  *join(body: string, wideSets: string): Task<Content | undefined> {
    if (this.#known?.digest !== wideSets) {
      const list = yield* this.#read(wideSets);
      if (list === undefined) return undefined;
      this.#known = { digest: wideSets, list, bodies: new Map() };
    }
    const { list, bodies } = this.#known;
    if (!bodies.has(body)) {
      const manifest = yield* this.#read(body);
      if (manifest === undefined) return undefined;
      const bytes = toBinary(BodyManifestSchema, joinManifest(manifest, list));
      const digest = manifestDigest(bytes);
      bodies.set(body, { digest, objects: new Map([[digest, bytes]]) });
    }
    const joined = bodies.get(body);
    return joined?.digest === body ? undefined : joined;
  }

  *#read(digest: string): Task<BodyManifest | undefined> {
    const bytes = yield* readObject("CONTENT", (part) => this.#context.names.content(digest, part));
    return bytes && manifestDigest(bytes) === digest ? decodeManifest(bytes) : undefined;
  }
}
