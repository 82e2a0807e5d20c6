import { create, toBinary } from "@bufbuild/protobuf";
import { type Task, yieldToMailbox } from "@ringwall/actor";
import { CLOSED_OUT, LIMITS } from "@ringwall/policy";
import {
  assemble,
  type Content,
  content,
  decodeManifest,
  manifestDigest,
  marshal,
  RenderedError,
  references,
  withRules,
} from "@ringwall/rendered";
import { readObject } from "@ringwall/streams";
import {
  type BodyManifest,
  BodyManifestSchema,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import type { RendererContext } from "../context.ts";
import { narrowPolicy, withoutClusterIps } from "./narrow-policy.ts";
import { QuarantineRules } from "./quarantine-rules.ts";

/** Denies everything in both directions, so that a release opens nothing that no policy allowed. */
const CLOSED: Content = content(
  withRules(create(WorkloadPolicySchema), [{ ...CLOSED_OUT, peerCidrs: ["0.0.0.0/0", "::/0"] }]),
);

/**
 * What is known of the body that a refused workload should have. It is never stored or delivered,
 * only used to amend the workload's last body.
 */
export class WantedBody {
  readonly #part: Content;
  readonly #quarantines: QuarantineRules;
  /** The body that exceeds a limit. Undefined if some of its rulesets are unavailable. */
  readonly oversized: Content | undefined;
  /** Results of `amend` by the digest of the last body, which many workloads share. */
  readonly #amended = new Map<string, Content>();

  /** `part` and `ruleIds` come from `Engine.quarantinePart`. */
  constructor(part: Content, ruleIds: readonly string[], oversized: Content | undefined) {
    this.#part = part;
    this.#quarantines = new QuarantineRules(manifestIn(part), ruleIds);
    this.oversized = oversized;
  }

  /**
   * Returns the stored body `last` with the current quarantines, and without whatever an oversized
   * body does not allow. The result may omit sets that `last` has. Objects that `kept` lacks are read
   * from CONTENT. If there is no usable last body, only a quarantined workload gets one. Throws
   * EffectFailed.
   */
  *amend(
    context: RendererContext,
    last: string | undefined,
    kept: Content | undefined,
  ): Task<Content | undefined> {
    try {
      if (last !== undefined) return yield* this.#amendStored(context, last, kept);
    } catch (error) {
      if (!(error instanceof RenderedError)) throw error;
      const message = `cannot update the last policy of a workload that can't be rendered: ${error.message}`;
      context.outbox.log("error", message, { body: last ?? "" });
    }
    const closed = manifestIn(CLOSED);
    return this.#quarantines.isolates ? this.#join(closed, closed, CLOSED) : undefined;
  }

  *#amendStored(context: RendererContext, digest: string, kept?: Content): Task<Content> {
    const known = this.#amended.get(digest);
    if (known !== undefined) return known;
    const last = yield* this.#read(context, digest, kept);
    const amended = this.#amend(last);
    this.#amended.set(digest, amended).set(amended.digest, amended);
    yield* yieldToMailbox();
    return amended;
  }

  #amend(last: Content): Content {
    const manifest = manifestIn(last);
    const base = this.#quarantines.removeFrom(manifest);
    const { oversized } = this;
    if (oversized === undefined) return this.#join(base, manifest, last);
    const wanted = policyOf(this.#quarantines.removeFrom(manifestIn(oversized)), oversized);
    let policy = narrowPolicy(policyOf(base, last), wanted);
    // A release brings its endpoints back into routes. That opens nothing, because rules decide.
    if (this.#quarantines.supersedes(manifest)) {
      const routed = { ...policy, outboundRoutes: withoutClusterIps(wanted.outboundRoutes) };
      if (marshal(routed).length <= LIMITS.policyBytes) policy = routed;
    }
    const narrowed = content(policy);
    return this.#join(manifestIn(narrowed), manifest, narrowed);
  }

  /** Adds the quarantines to `base`. The result has those of its sets that `source` holds. */
  #join(base: BodyManifest, last: BodyManifest, source: Content): Content {
    const manifest = toBinary(BodyManifestSchema, this.#quarantines.addTo(base, last));
    const digest = manifestDigest(manifest);
    const objects = new Map<string, Uint8Array>([[digest, manifest]]);
    for (const set of references(manifest)) {
      const bytes = this.#part.objects.get(set) ?? source.objects.get(set);
      if (bytes !== undefined) objects.set(set, bytes);
    }
    return { digest, objects };
  }

  /** Reads a body's manifest, and its sets if they have to be narrowed. */
  *#read({ names }: RendererContext, body: string, kept: Content | undefined): Task<Content> {
    const objects = new Map<string, Uint8Array>();
    const { oversized } = this;
    function* add(digest: string): Task<Uint8Array | undefined> {
      const bytes =
        kept?.objects.get(digest) ??
        oversized?.objects.get(digest) ??
        (yield* readObject("CONTENT", (part) => names.content(digest, part)));
      if (bytes !== undefined) objects.set(digest, bytes);
      return bytes;
    }
    const manifest = yield* add(body);
    if (manifest !== undefined && oversized !== undefined) {
      for (const digest of references(manifest)) yield* add(digest);
    }
    return { digest: body, objects };
  }
}

/** Throws RenderedError if the manifest is missing or damaged. */
function manifestIn({ digest, objects }: Content): BodyManifest {
  const bytes = objects.get(digest);
  if (bytes === undefined || manifestDigest(bytes) !== digest) {
    throw new RenderedError("missing-content", `content object ${digest} is missing or damaged`);
  }
  return decodeManifest(bytes);
}

function policyOf(manifest: BodyManifest, { objects }: Content): WorkloadPolicy {
  return assemble(toBinary(BodyManifestSchema, manifest), (digest) => objects.get(digest), 0n);
}
