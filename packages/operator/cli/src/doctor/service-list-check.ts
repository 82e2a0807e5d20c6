import { RouteModel } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { listWorkloads, type Operator, readConfiguration } from "@ringwall/client";
import { workloadSpec } from "@ringwall/policy";
import { serviceListOf, WorkloadSource } from "@ringwall/wire";
import { type Check, listed, warn } from "./check.ts";

const SUBJECT = "service lists";

/** Warns about the endpoints of routes whose agent may claim any service of their namespace. Never fails. */
export async function serviceListChecks(operator: Operator): Promise<Check[]> {
  try {
    const ids = await findUnlimitedEndpoints(operator);
    if (ids.length === 0) return [];
    const found = `${listed(ids)} can claim any service of a namespace, and draw its calls`;
    return [warn(SUBJECT, found, "run `ringwall workload admit ID --services SERVICE…`")];
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    return [
      warn(SUBJECT, `not checked: ${error.message}`, "`ringwall status` shows which part fails"),
    ];
  }
}

/** Names a container by its host, because only that can have a list. */
async function findUnlimitedEndpoints(operator: Operator): Promise<string[]> {
  const { workloads } = await listWorkloads(operator);
  const records = new Map(workloads.map((record) => [record.id, record]));
  const unlimited = workloads.filter(
    (record) =>
      record.source === WorkloadSource.AGENT &&
      record.rows.length > 0 &&
      serviceListOf(record, records) === undefined,
  );
  if (unlimited.length === 0) return [];
  const { configuration } = await readConfiguration(operator, undefined, { workloads });
  const model = new RouteModel(configuration, workloads.map(workloadSpec));
  const routes = new Set(model.fleet.flatMap((caller) => model.routesOf(caller)));
  const endpoints = new Set(
    [...routes]
      .flatMap(({ ports, excluded }) => [...ports.flatMap((port) => port.endpoints), ...excluded])
      .map(({ workload }) => workload),
  );
  const ids = unlimited
    .filter(({ id }) => endpoints.has(id))
    .map(({ id, host, container }) => (container === undefined ? id : host));
  return [...new Set(ids)].sort();
}
