/**
 * The one list of what the previous release cannot read. The guard on commits, `doctor` and the table
 * in docs/operations/upgrade.md all come from it. Each release starts with an empty list.
 */
import type { DocumentKind } from "@ringwall/policy";
import { isMapping, type Mapping } from "@ringwall/text-formats";

/** The only release that a downgrade can go to, and whose services can run beside these. */
export const PREVIOUS_RELEASE = "0.7.0";

/** A key, spelling, kind of document or setting that the previous release does not know. */
export interface NewFeature {
  /** Completes "the document uses …", for example "a peer written as text". */
  readonly name: string;
  /** How to do without it, for example "write the peer as a map". */
  readonly remedy: string;
  /** Absent if no document shows the feature, as with a value of the Helm chart. */
  readonly documents?: {
    readonly kinds: readonly DocumentKind[];
    /** Gets a document as it was written, with every scalar as a string. It may be invalid. */
    readonly isUsedBy: (document: Mapping) => boolean;
  };
}

/** After a change to this list, run `npm run generate`. */
export const NEW_FEATURES: readonly NewFeature[] = [
  {
    name: "a peer written as text",
    remedy: "write the peer as a map, such as `{ workloads: role=web }` or `{ cidr: 10.0.0.0/8 }`",
    documents: {
      kinds: ["Ruleset"],
      isUsedBy: (document) =>
        rulesOf(document).some(({ peers }) =>
          [peers].flat().some((peer) => typeof peer === "string"),
        ),
    },
  },
  {
    name: "`ports` on a rule or a Service",
    remedy: "write `entries`, such as `entries: [tcp/8080]`",
    documents: {
      kinds: ["Ruleset", "Service"],
      isUsedBy: (document) => [document, ...rulesOf(document)].some((each) => "ports" in each),
    },
  },
  {
    name: "`singleEndpoint` in a route",
    remedy: "remove the key",
    documents: { kinds: ["TrafficRoute"], isUsedBy: (document) => "singleEndpoint" in document },
  },
  {
    name: "the annotations `endpoint.ringwall.io/check-…`",
    remedy:
      "remove them first, because an older agent ignores them and sends them to the control plane",
  },
  {
    name: "the chart's value `httpRoutesByConnection`",
    remedy:
      "turn it off first, so that the HTTPRoutes do not stay `Accepted`, and then remove it from your values",
  },
];

function rulesOf({ rules, outbound }: Mapping): Mapping[] {
  return [rules, outbound].flat().filter(isMapping);
}
