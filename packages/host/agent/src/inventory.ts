import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { isCheckOption, strictCheck } from "@ringwall/endpointmeta";
import { type InventoryReport, InventoryReportSchema } from "@ringwall/wire";
import { type Description, describeServices } from "./endpoint/description.ts";

type ReportInit = Exclude<MessageInitShape<typeof InventoryReportSchema>, InventoryReport>;

/** The result of a health check, as CheckResult describes it. */
export interface CheckOutcome {
  passing: string[];
  failure: string;
  flapping?: string[];
  undecided?: string[];
  hasSucceeded?: boolean;
  isDoubted?: boolean;
}

/** What a host reports about itself. It has no labels, because labels never come from an agent. */
export interface HostInventory extends Description {
  /** IP addresses, with or without a prefix length. */
  readonly addresses?: readonly string[];
  /** Keys of the services that the host calls. */
  readonly outbounds?: readonly string[];
  readonly attributes?: Readonly<Record<string, string>>;
  /** Default false. */
  readonly draining?: boolean;
  /** The services that are drained by themselves. */
  readonly drainedServices?: readonly string[];
  /** The result of the check that all services share, if there is one. */
  readonly check?: CheckOutcome | undefined;
  /** With `serviceAnnotations`, the results of the services that have a check. */
  readonly serviceChecks?: readonly (readonly [service: string, outcome: CheckOutcome])[];
  /** Asks the gateway to confirm that callers have the routes that follow from this inventory. */
  readonly confirmId?: number | undefined;
  /** The services that must have an endpoint for that confirmation. */
  readonly confirmServices?: readonly string[];
}

/** Builds an inventory report, with defaults for missing fields. */
export function inventoryReport(parts: HostInventory): InventoryReport {
  const drainedServices = parts.draining ? [] : [...(parts.drainedServices ?? [])];
  const annotationProblem = parts.annotationProblem ?? findOptionProblem(parts);
  return create(InventoryReportSchema, {
    ...(annotationProblem !== undefined && { annotationProblem }),
    addresses: [...(parts.addresses ?? [])],
    ...servingFields(parts),
    outbounds: [...(parts.outbounds ?? [])],
    attributes: { ...parts.attributes },
    // With `drainedServices`, this applies only to them.
    draining: parts.draining === true || drainedServices.length > 0,
    drainedServices,
    ...(parts.confirmId !== undefined && { confirmId: BigInt(parts.confirmId) }),
    confirmServices: [...(parts.confirmServices ?? [])],
  });
}

function servingFields(
  parts: HostInventory,
): Pick<ReportInit, "services" | "annotations" | "check" | "describedServices"> {
  const { services = [], annotations, serviceAnnotations, check, serviceChecks } = parts;
  if (serviceAnnotations === undefined)
    return {
      services: [...services],
      annotations: withoutOptions(annotations),
      ...(check && { check }),
    };
  const outcomes = new Map(serviceChecks);
  return {
    describedServices: describeServices(parts).map((described) => {
      const outcome = outcomes.get(described.service);
      const shared = withoutOptions(described.annotations);
      return { ...described, annotations: shared, ...(outcome && { check: outcome }) };
    }),
  };
}

/** A check's options stay on the host, because what it sends can hold a password. */
function withoutOptions(annotations: HostInventory["annotations"] = {}): Record<string, string> {
  return Object.fromEntries(Object.entries(annotations).filter(([key]) => !isCheckOption(key)));
}

/** The registrar checks all other annotations. */
function findOptionProblem(parts: HostInventory): string | undefined {
  for (const { service, annotations } of describeServices(parts)) {
    if (!Object.keys(annotations).some(isCheckOption)) continue;
    const problem = strictCheck(annotations).find(({ annotation }) => isCheckOption(annotation));
    if (problem !== undefined) return `${service}: ${problem.message}`;
  }
  return undefined;
}
