import { messageOf, OperatorError } from "@ringwall/basics";
import type { ServiceSurvey } from "@ringwall/bus/client";
import {
  adviceForHold,
  convergenceOf,
  count,
  countStates,
  listNotEnforcing,
  NEEDED_SERVICES,
  readLiveTree,
} from "@ringwall/client";
import { SERVICE_NAMES } from "@ringwall/keys";
import type { ConvergenceResponse, ServerReport, ServiceStatusResponse } from "@ringwall/wire";
import type { BusOperator } from "../connection/bus-operator.ts";
import { copiedLines, listCopiedHosts } from "../copied-hosts.ts";
import { countedNoun } from "../output/counted-noun.ts";
import { UNRESPONSIVE } from "../service-problems.ts";
import { type Check, fail, ok, warn } from "./check.ts";
import { checkClusterPolicies } from "./cluster-policy-checks.ts";
import { downgradeChecks } from "./downgrade-checks.ts";
import { enforcementChecks } from "./enforcement-checks.ts";
import { readGuestChecks } from "./guest-checks.ts";
import { followedRouteChecks, routeChecks } from "./route-checks.ts";
import { serviceListChecks } from "./service-list-check.ts";

/** The only optional service of a control plane. */
const FLOW_KEEPER = "flow-keeper";
const DISCOVERY_MS = 700;

const OVERLOADED = "see whether its machine is overloaded or its process is stopped";
const SUSPENDED = "a restored commit waits for you, and no other can use --confirm-within";
const DECIDE = "run `ringwall confirm`, or `ringwall confirm --reject`";

/** Checks the control plane's services, versions, configuration and agents. */
export async function controlPlaneChecks(
  operator: BusOperator,
  survey: ServiceSurvey,
  servers: ServerReport | undefined,
  expected: { readonly version: string; readonly environment: string | undefined },
): Promise<readonly Check[]> {
  const { services } = survey;
  // With one NATS server, a second instance does not help the control plane to survive a failure.
  const isClustered = operator.bus.nc.info?.cluster !== undefined;
  const missing = NEEDED_SERVICES.filter((name) =>
    services.every(({ service }) => service !== name),
  );
  const checks = [
    ...NEEDED_SERVICES.map((name) => checkService(name, survey, isClustered)),
    checkFlowKeeper(survey, isClustered),
    checkEnvironments(services, expected.environment),
    ...services.flatMap(checkMissingPods),
    ...followedRouteChecks(services),
    ...services.flatMap(checkJournals),
  ];
  checks.push(await checkVersions(operator, expected.version));
  if (missing.length > 0) return checks;
  try {
    const convergence = await convergenceOf(operator);
    const counted = `${countedNoun(convergence.hasGuests)}s`;
    checks.push(
      ...(await checkConfiguration(operator, convergence, counted, servers)),
      ...(await checkAgents(operator, counted)),
      ...enforcementChecks(await listNotEnforcing(operator)),
    );
    checks.push(...(await readGuestChecks(operator)), ...routeChecks(services));
    checks.push(...(await serviceListChecks(operator)));
  } catch (error) {
    if (error instanceof OperatorError && error.code === "denied") {
      const found = "not checked: your role may not read it";
      return [...checks, warn("configuration", found, "run ringwall doctor with the viewer role")];
    }
    checks.push(fail("operations", messageOf(error), "`ringwall status` shows which part fails"));
  }
  return checks;
}

function checkService(
  name: string,
  { services, unresponsive }: ServiceSurvey,
  isClustered: boolean,
): Check {
  const instances = services.filter((each) => each.service === name);
  const unready = instances.filter(({ ready }) => !ready);
  const [first] = unready;
  if (unresponsive.includes(name)) return fail(name, UNRESPONSIVE, OVERLOADED);
  if (instances.length === 0) return fail(name, "no instance answers", `start the ${name}`);
  if (first !== undefined && unready.length === instances.length) {
    return fail(name, first.reason, "see the service's /readyz endpoint and its log");
  }
  if (first !== undefined) {
    return warn(
      name,
      `${first.instance}: ${first.reason}`,
      "the service's other instances handle requests meanwhile",
    );
  }
  return instances.length === 1 && isClustered
    ? warn(name, "1 instance", "run two instances, so that the service survives a host failure")
    : ok(name, count(instances.length, "instance"));
}

function checkFlowKeeper(survey: ServiceSurvey, isClustered: boolean): Check {
  if (survey.unresponsive.includes(FLOW_KEEPER)) return warn(FLOW_KEEPER, UNRESPONSIVE, OVERLOADED);
  return survey.services.some((each) => each.service === FLOW_KEEPER)
    ? checkService(FLOW_KEEPER, survey, isClustered)
    : warn(FLOW_KEEPER, "no instance answers", "start the flow-keeper to record flows");
}

function checkMissingPods({ missingPods }: ServiceStatusResponse): Check[] {
  if (missingPods === undefined) return [];
  const found = `${missingPods.count} still allowed, because ${missingPods.reason}`;
  return [warn("missing pods", found, "`ringwall status` shows how to remove them")];
}

function checkJournals({ service, journalProblem }: ServiceStatusResponse): Check[] {
  if (journalProblem === "") return [];
  const todo = `give the ${service} a writable RINGWALL_REVOCATIONS_DIR, and see its log`;
  return [
    warn("journals", `a restore may undo quarantines or revocations: ${journalProblem}`, todo),
  ];
}

function checkEnvironments(
  services: readonly ServiceStatusResponse[],
  wanted: string | undefined,
): Check {
  const names = [...new Set(services.map(({ environment }) => environment))].sort();
  if (wanted !== undefined && names.length === 1 && !names.includes(wanted)) {
    return fail("environment", `${names[0]}, not ${wanted}`, "use another --context or --env");
  }
  return names.length <= 1
    ? ok("environment", names[0] ?? "none")
    : fail("environment", names.join(", "), "start every service with the same --env");
}

/** Compares the CLI's version with those that NATS service discovery reports. */
async function checkVersions({ bus }: BusOperator, own: string): Promise<Check> {
  const subject = "versions";
  const found = new Set<string>();
  try {
    const answers = await bus.nc.requestMany("$SRV.PING", undefined, {
      strategy: "stall",
      stall: 300,
      maxWait: DISCOVERY_MS,
    });
    for await (const answer of answers) {
      const said: unknown = answer.json();
      const known =
        typeof said === "object" && said !== null && "name" in said && "version" in said;
      const names: readonly string[] = SERVICE_NAMES.map((name) => `${bus.names.prefix}-${name}`);
      if (known && names.includes(String(said.name))) found.add(String(said.version));
    }
  } catch (error) {
    return warn(subject, messageOf(error), "allow this user to publish to $SRV.PING");
  }
  const others = [...found].filter((version) => version !== own).sort();
  return others.length === 0
    ? ok(subject, own)
    : warn(
        subject,
        `CLI ${own}, services ${others.join(", ")}`,
        "update the CLI or the services, whichever is older",
      );
}

async function checkConfiguration(
  operator: BusOperator,
  { heldReason, converged, acked, agents: wanted }: ConvergenceResponse,
  counted: string,
  servers: ServerReport | undefined,
): Promise<readonly Check[]> {
  const { head, files, waiting } = await readLiveTree(operator);
  const subject = head?.inputs ? `commit ${head.inputs.configSequence}` : "configuration";
  if (heldReason !== "") {
    const todo =
      adviceForHold(servers) ??
      "restore the stream that is missing, or ringwall accept-state --expect-commits N";
    return [fail(subject, `held: ${heldReason}`, todo)];
  }
  if (head === undefined) return [ok(subject, "no commit yet; next: ringwall apply -f FOLDER")];
  return [
    converged
      ? ok(subject, `converged on ${acked} ${counted}`)
      : warn(
          subject,
          `${acked} of ${wanted} ${counted} have it`,
          `ringwall trace shows which ${counted} are missing`,
        ),
    ...(waiting?.suspended ? [warn("confirmation", SUSPENDED, DECIDE)] : []),
    ...(await checkClusterPolicies(operator, files)),
    ...(await downgradeChecks(operator, files)),
  ];
}

async function checkAgents(operator: BusOperator, counted: string): Promise<readonly Check[]> {
  const counts = await countStates(operator);
  const found =
    Object.entries(counts)
      .map(([state, total]) => `${total} ${state}`)
      .join(", ") || "none";
  const bad = ["DEGRADED", "HELD", "UNKNOWN"].some((state) => state in counts);
  const copied = "DEGRADED" in counts ? copiedLines(await listCopiedHosts(operator)) : [];
  return [
    bad ? warn(counted, found, "ringwall get workloads shows the reasons") : ok(counted, found),
    ...copied.map((line) =>
      warn("copied", line, "stop the agent on the cloned host, or join it under its own id"),
    ),
  ];
}
