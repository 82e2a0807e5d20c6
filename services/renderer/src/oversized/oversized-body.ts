import { type Task, yieldToMailbox } from "@ringwall/actor";
import { assemble, type Content, content, RenderedError, references } from "@ringwall/rendered";
import { readObject } from "@ringwall/streams";
import type { WorkloadPolicy } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";
import { narrowPolicy } from "./narrow-policy.ts";

/**
 * A body that exceeds a limit. It is never stored or delivered, only used to narrow an older body.
 */
export class OversizedBody {
  readonly digest: string;
  /** Its manifest and sets, by digest. */
  readonly objects: ReadonlyMap<string, Uint8Array>;
  /** Results of `narrow` by the digest of the last body, which many workloads share. */
  readonly #narrowed = new Map<string, Content>();

  constructor(digest: string, objects: ReadonlyMap<string, Uint8Array>) {
    this.digest = digest;
    this.objects = objects;
  }

  /**
   * Returns the stored body `last` without whatever this body does not allow, or undefined if `last`
   * is missing or damaged. It is read from CONTENT unless it is `kept`. Throws EffectFailed.
   */
  *narrow(
    context: RendererContext,
    last: string,
    kept: Content | undefined,
  ): Task<Content | undefined> {
    const known = this.#narrowed.get(last);
    if (known !== undefined) return known;
    try {
      const stored = kept?.digest === last ? kept.objects : yield* this.#readBody(context, last);
      // Another partition may have finished the same work during the read.
      const narrowed =
        this.#narrowed.get(last) ??
        content(narrowPolicy(policyOf(last, stored), policyOf(this.digest, this.objects)));
      this.#narrowed.set(last, narrowed).set(narrowed.digest, narrowed);
      yield* yieldToMailbox();
      return narrowed;
    } catch (error) {
      if (!(error instanceof RenderedError)) throw error;
      const message = `cannot remove peers from a policy that exceeds a limit: ${error.message}`;
      context.outbox.log("error", message, { body: last });
      return undefined;
    }
  }

  *#readBody({ names }: RendererContext, body: string): Task<Map<string, Uint8Array>> {
    const objects = new Map<string, Uint8Array>();
    const read = (digest: string) => readObject("CONTENT", (part) => names.content(digest, part));
    const manifest = yield* read(body);
    if (manifest === undefined) return objects;
    objects.set(body, manifest);
    for (const digest of references(manifest)) {
      const bytes = this.objects.get(digest) ?? (yield* read(digest));
      if (bytes !== undefined) objects.set(digest, bytes);
    }
    return objects;
  }
}

function policyOf(body: string, objects: ReadonlyMap<string, Uint8Array>): WorkloadPolicy {
  const manifest = objects.get(body);
  if (manifest === undefined) {
    throw new RenderedError("missing-content", `content object ${body} is missing`);
  }
  return assemble(manifest, (digest) => objects.get(digest), 0n);
}
