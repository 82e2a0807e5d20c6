import { createHash } from "node:crypto";
import { create, toBinary } from "@bufbuild/protobuf";
import type { Configuration, ModeName, WorkloadSpec } from "@ringwall/policy";
import {
  BodyManifestSchema,
  EndpointSetSchema,
  EnforcementMode,
  PeerSetSchema,
} from "@ringwall/wire";
import { membersOf } from "./containers.ts";
import { atTime } from "./deadlines.ts";
import { type ExceededLimit, refusalOf } from "./limits.ts";
import { placedRoutes } from "./node-routes.ts";
import { quarantinedOf, withoutBridges } from "./quarantines.ts";
import type { OracleRule } from "./rendered-rule.ts";
import { type OracleRoute, routesOf, skippedRows } from "./routes.ts";
import { rulesOf } from "./rules.ts";

/** The reference renderer's result for one workload: a body, or the reason why it has none. */
export type OracleHead = OracleBody | OracleRefusal;

/** A body from the reference renderer. */
export interface OracleBody {
  readonly kind: "body";
  readonly mode: ModeName;
  /** Digest of its manifest in hex. */
  readonly digest: string;
  /** Bytes of the manifest and of every set that it names, by digest in hex. */
  readonly objects: ReadonlyMap<string, Uint8Array>;
  /** The rules of `inbound_rules`. */
  readonly rules: readonly OracleRule[];
  /** The rules of `ordered_rules`. */
  readonly orderedRules: readonly OracleRule[];
}

/** The result for a policy that exceeds a limit. */
export interface OracleRefusal {
  readonly kind: "refused";
  readonly mode: ModeName;
  readonly reason: string;
  readonly exceeded: ExceededLimit;
}

/** The reference renderer's result for a whole fleet. */
export interface OracleResult {
  readonly heads: ReadonlyMap<string, OracleHead>;
  readonly skippedRows: number;
}

const MODES = {
  visibility: EnforcementMode.VISIBILITY,
  simulation: EnforcementMode.SIMULATION,
  enforced: EnforcementMode.ENFORCED,
};

/**
 * The reference renderer: renders every workload from scratch. Shares only the schemas with the
 * engine that it checks. Work that is common to all workloads is done once, so a few thousand
 * workloads take less than a second.
 */
export function renderByDefinition(
  authored: Configuration,
  workloads: Iterable<WorkloadSpec>,
  nowMs = 0,
): OracleResult {
  const configuration = atTime(authored, nowMs);
  const members = membersOf(configuration, workloads);
  const quarantined = quarantinedOf(
    configuration,
    members.map(({ workload }) => workload),
  );
  const peers = members.map((member) =>
    quarantined.ids.includes(member.workload.id)
      ? { ...member, workload: withoutBridges(member.workload) }
      : member,
  );
  const rules = rulesOf(configuration, peers);
  const routes = routesOf(configuration, members, quarantined);
  const placed = placedRoutes(configuration, members, routes);
  const encoder = new Encoder();
  const heads = new Map<string, OracleHead>();
  for (const member of members) {
    const { workload, mode } = member;
    const own = rules(member);
    const exceeded = refusalOf(MODES[mode], own, routes(member));
    heads.set(
      workload.id,
      exceeded === undefined
        ? {
            kind: "body",
            mode,
            rules: own.filter(({ ordered }) => ordered === undefined),
            orderedRules: own.filter(({ ordered }) => ordered !== undefined),
            ...encoder.encode(mode, own, placed(member)),
          }
        : {
            kind: "refused",
            mode,
            exceeded,
            reason: `${exceeded.limit}: ${exceeded.actual}, allowed are ${exceeded.allowed}`,
          },
    );
  }
  return { heads, skippedRows: skippedRows(members) };
}

interface StoredObject {
  readonly digest: Buffer;
  readonly bytes: Uint8Array;
}

/** Encodes bodies. Peer and endpoint lists that several bodies share are encoded once. */
class Encoder {
  readonly #sets = new Map<readonly string[], StoredObject>();

  encode(
    mode: ModeName,
    rules: readonly OracleRule[],
    routes: readonly OracleRoute[],
  ): Pick<OracleBody, "digest" | "objects"> {
    const objects = new Map<string, Uint8Array>();
    const store = ({ digest, bytes }: StoredObject): Buffer => {
      objects.set(digest.toString("hex"), bytes);
      return digest;
    };
    const match = ({ id, protocol, ports, peerCidrs }: OracleRule) => ({
      id,
      protocol,
      ports: ports.map((range) => ({ ...range })),
      peers: store(this.#peers(peerCidrs)),
    });
    const manifest = create(BodyManifestSchema, {
      mode: MODES[mode],
      rules: rules.flatMap((rule) => (rule.ordered ? [] : match(rule))),
      orderedRules: rules.flatMap((rule) =>
        rule.ordered ? { match: match(rule), ...rule.ordered } : [],
      ),
      routes: routes.map(({ outbound, provenance, v4, v6, splits, ...options }) => ({
        ...options,
        outbound,
        route: provenance,
        virtualAddressV4: v4,
        virtualAddressV6: v6,
        splits: splits.map(({ endpoints, ...rest }) => ({
          ...rest,
          endpoints: store(this.#endpoints(endpoints)),
        })),
      })),
    });
    const body = store(objectOf(3, toBinary(BodyManifestSchema, manifest)));
    return { digest: body.toString("hex"), objects };
  }

  #peers(cidrs: readonly string[]): StoredObject {
    return this.#once(cidrs, () =>
      objectOf(1, toBinary(PeerSetSchema, create(PeerSetSchema, { cidrs: [...cidrs] }))),
    );
  }

  #endpoints(endpoints: readonly string[]): StoredObject {
    return this.#once(endpoints, () => {
      const set = create(EndpointSetSchema, { endpoints: [...endpoints] });
      return objectOf(2, toBinary(EndpointSetSchema, set));
    });
  }

  #once(texts: readonly string[], encode: () => StoredObject): StoredObject {
    const object = this.#sets.get(texts) ?? encode();
    this.#sets.set(texts, object);
    return object;
  }
}

function objectOf(type: number, bytes: Uint8Array): StoredObject {
  const digest = createHash("sha256").update(Uint8Array.of(type)).update(bytes).digest();
  return { digest, bytes };
}
