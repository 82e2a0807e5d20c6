import { hash } from "node:crypto";
import { holdReasonOf, resemblesForensicsRule } from "@ringwall/policy";
import { WireWriter } from "@ringwall/rendered";
import type { ContentObject, QuarantinePart } from "../body-source.ts";
import type { PeerSets } from "../peers/peer-sets.ts";
import type { SitePeers } from "../peers/site-peers.ts";
import type { WideSets } from "../peers/wide-sets.ts";
import type { EndpointBuckets } from "../routes/buckets.ts";
import { renderedRuleId } from "../rules/ruleset.ts";
import { Interner } from "../store/interner.ts";
import { Membership, NO_LIST } from "../store/membership.ts";
import type { FlushPhase } from "../store/string-sets.ts";
import type { PolicyClasses } from "./classes.ts";
import { type BodyParts, writeManifest } from "./manifest.ts";
import { BodyHead, InternedHead, type PolicyClass } from "./policy-class.ts";
import { type Refusal, refusalText } from "./refusal.ts";
import { type BodySets, countRefusal, sizeRefusal } from "./sizes.ts";

/** Domain-separation byte that precedes a BodyManifest when it is hashed. */
const BODY_TYPE = 3;

/** Number of leading hex digits of a digest that the lookup table hashes. Collisions are rare. */
const DIGITS_HASHED = 12;

const NO_ROUTES: BodyParts["routes"] = { rendered: { before: [], now: [] } };

interface BodiesDeps {
  readonly buckets: EndpointBuckets;
  readonly classes: PolicyClasses;
  readonly peers: PeerSets;
  readonly sitePeers: SitePeers;
  readonly wideSets: WideSets;
}

/**
 * Renders policy classes into bodies. Encoded bytes are not stored: a manifest and its sets are
 * encoded again on demand, either in their current state or as they were before this flush.
 */
export class Bodies {
  readonly #deps: BodiesDeps;
  readonly #sets: BodySets;
  readonly #namedSets: BodySets;
  readonly #writer = new WireWriter();
  /** Interned heads. Unused ones survive until the next flush, so equal heads stay one object. */
  readonly #heads = new Interner<InternedHead>(DIGITS_HASHED);
  /** Classes by their head. */
  readonly #holders = new Membership();
  #flush = 1;

  constructor(deps: BodiesDeps) {
    this.#deps = deps;
    this.#sets = {
      peers: deps.peers.sets,
      endpoints: deps.buckets.sets,
      expired: deps.peers.expired,
    };
    this.#namedSets = { ...this.#sets, peers: deps.wideSets.view };
  }

  /** True if a class keeps its body when a wide set changes. The members count towards its limits. */
  keepsBody(policyClass: PolicyClass): boolean {
    const { takesWideSets, head, manifestBytes } = policyClass;
    if (!takesWideSets || head?.head.kind !== "body") return false;
    const sets = this.#sets;
    return !countRefusal(policyClass, sets) && !sizeRefusal(policyClass, sets, manifestBytes);
  }

  /** Renders a class. Returns true if its head changed. */
  render(policyClass: PolicyClass): boolean {
    const before = policyClass.head;
    this.#deps.sitePeers.update(policyClass);
    const head = this.#headOf(policyClass);
    policyClass.renderedIn = this.#flush;
    policyClass.head = head;
    if (head !== before) this.#holders.move(policyClass.index, head.id);
    if (before !== undefined) this.#releaseHead(before, policyClass);
    return head !== before;
  }

  /** Discards the class state from before the last flush. */
  discardPrevious(): void {
    this.#flush += 1;
    this.#heads.sweep();
  }

  /** Forgets a class. */
  drop(policyClass: PolicyClass): void {
    this.#holders.move(policyClass.index, NO_LIST);
    if (policyClass.head !== undefined) this.#releaseHead(policyClass.head, policyClass);
  }

  /**
   * Returns a body's content objects, manifest first and possibly with duplicates. Empty if the
   * digest is unknown.
   */
  objectsOf(digest: string): readonly ContentObject[] {
    const found = this.#find(digest);
    if (found === undefined) return this.#deps.wideSets.objectsOf(digest) ?? [];
    return this.#objects(digest, found.policyClass, found.moment);
  }

  /** Content objects of a class's body as it is now, with all its peers, even if it exceeds a limit. */
  unlimitedObjects(policyClass: Omit<BodyParts, "takesWideSets">): readonly ContentObject[] {
    const whole = { ...policyClass, takesWideSets: false };
    this.#writeHashed(whole);
    return this.#objects(hash("sha256", this.#writer.view(), "hex"), whole, "now");
  }

  /** Returns the part of a class's body that concerns quarantines. */
  quarantinePart({ list, mode, site }: PolicyClass): QuarantinePart {
    const rules = list.rules.filter(
      ({ isQuarantine, ordering, protocol }) =>
        isQuarantine || (ordering !== undefined && resemblesForensicsRule(ordering, protocol)),
    );
    return {
      objects: this.unlimitedObjects({ list: { rules }, mode, site, routes: NO_ROUTES }),
      ruleIds: rules.filter(({ isQuarantine }) => isQuarantine).map(renderedRuleId),
    };
  }

  #setsOf({ site, takesWideSets }: BodyParts): BodySets {
    if (site === undefined) return takesWideSets ? this.#namedSets : this.#sets;
    return { ...this.#sets, peers: this.#deps.sitePeers.viewOf(site) };
  }

  /** Writes the bytes that the digest of a class's body is computed from. */
  #writeHashed(policyClass: BodyParts): void {
    this.#writer.reset();
    this.#writer.byte(BODY_TYPE);
    writeManifest(policyClass, "now", this.#setsOf(policyClass), this.#writer);
  }

  #objects(digest: string, policyClass: BodyParts, moment: FlushPhase): readonly ContentObject[] {
    const sets = this.#setsOf(policyClass);
    const { peers, endpoints, expired } = sets;
    const encode = () => {
      this.#writer.reset();
      writeManifest(policyClass, moment, sets, this.#writer);
      return this.#writer.copy();
    };
    const objects: ContentObject[] = [{ digest, encode }];
    for (const { source } of policyClass.list.rules) {
      objects.push(peers.object(source, moment));
      if (expired.hasAny(source, moment)) objects.push(expired.sets.object(source, moment));
    }
    for (const { content } of policyClass.routes.rendered[moment]) {
      for (const { set } of content[moment].splits) objects.push(endpoints.object(set, moment));
    }
    return objects;
  }

  /** Returns the encoded content objects for these digests. Unknown digests are omitted. */
  find(digests: readonly string[]): ReadonlyMap<string, Uint8Array> {
    const found = new Map<string, Uint8Array>();
    for (const digest of digests) {
      const [manifest] = this.objectsOf(digest);
      if (manifest !== undefined) found.set(digest, manifest.encode());
    }
    const wanted = new Set(digests);
    const { buckets, peers, sitePeers, wideSets } = this.#deps;
    for (const sets of [peers.sets, peers.expired.sets, sitePeers.sets, buckets.sets, wideSets]) {
      for (const { digest, encode } of sets.find(wanted)) found.set(digest, encode());
    }
    return found;
  }

  #find(digest: string): { policyClass: PolicyClass; moment: FlushPhase } | undefined {
    const known = this.#heads.find(digest);
    if (known === undefined) return undefined;
    const isHeld = this.#holders.count(known.id) > 0;
    const holder = isHeld ? this.#deps.classes.get(this.#holders.at(known.id, 0)) : known.former;
    if (holder === undefined) return undefined;
    // The running flush may have updated the class's sets without having re-rendered it yet.
    const isNow = isHeld && holder.renderedIn === this.#flush;
    return { policyClass: holder, moment: isNow ? "now" : "before" };
  }

  /** Computes a class's current head and takes a reference to it. */
  #headOf(policyClass: PolicyClass): InternedHead {
    for (const { spec } of policyClass.list.rulesets) {
      const reason = holdReasonOf(spec);
      if (reason === undefined) continue;
      const head = { kind: "refused", reason, isHeld: true, mode: policyClass.mode } as const;
      // The digest makes it another head, and so a step, whenever the class's quarantines change.
      const [manifest] = this.quarantinePart(policyClass).objects;
      return this.#heads.hold(`${manifest?.digest} ${reason}`, (id) => new InternedHead(id, head));
    }
    const sets = this.#setsOf(policyClass);
    const tooMany = countRefusal(policyClass, sets);
    if (tooMany !== undefined) return this.#holdRefused(tooMany, policyClass);
    this.#writeHashed(policyClass);
    policyClass.manifestBytes = this.#writer.length;
    const tooLarge = sizeRefusal(policyClass, sets, policyClass.manifestBytes);
    if (tooLarge !== undefined) return this.#holdRefused(tooLarge, policyClass);
    const digest = hash("sha256", this.#writer.view(), "hex");
    return this.#heads.hold(digest, (id) => {
      const namesWideSets = this.#deps.wideSets.isNamedBy(policyClass);
      return new InternedHead(id, new BodyHead(digest, policyClass.mode, namesWideSets));
    });
  }

  #holdRefused(refusal: Refusal, { mode }: PolicyClass): InternedHead {
    const reason = refusalText(refusal);
    return this.#heads.hold(
      `${mode} ${reason}`,
      (id) => new InternedHead(id, { kind: "refused", reason, exceeded: refusal, mode }),
    );
  }

  #releaseHead(known: InternedHead, policyClass: PolicyClass): void {
    if (this.#holders.count(known.id) === 0) known.former = policyClass;
    this.#heads.release(known.id);
  }
}
