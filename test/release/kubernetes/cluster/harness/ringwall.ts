import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCli, withoutWait } from "@ringwall/cli/testing";
import { convergenceOf, type FleetSnapshot, type Operator, readFleet } from "@ringwall/client";
import {
  BusOperator,
  connectOperator,
} from "../../../../../packages/operator/cli/src/connection/bus-operator.ts";
import type { Pod } from "./pods.ts";
import { retry, workDirectory } from "./shell.ts";

type Connect = (...args: Parameters<typeof connectOperator>) => Promise<Operator>;

/**
 * Runs the CLI as the admin, in this process to save its start-up. Rejects unless it exits with 0. A
 * change waits only with `--wait`.
 */
export function ringwall(...args: readonly string[]): Promise<string> {
  return runWith(connectOperator, args);
}

async function runWith(connect: Connect, args: readonly string[]): Promise<string> {
  const options = { environment: process.env, connect };
  const { code, stdout, output } = await runCli(await withoutWait(args), options);
  if (code === 0) return stdout;
  throw new Error(`ringwall ${args.join(" ")} exited with ${code}\n${output}`);
}

/** Runs `doctor`, and returns `VERDICT: FOUND` by subject. */
export async function doctor(): Promise<Record<string, string>> {
  const { stdout } = await runCli(["doctor", "--json"], {
    environment: process.env,
    connect: connectOperator,
  });
  const checks: Record<string, string>[] = JSON.parse(stdout).checks;
  return Object.fromEntries(
    checks.map(({ subject, verdict, found }) => [subject, `${verdict}: ${found}`]),
  );
}

/** Commits documents, and waits until the affected workloads have the change. */
export async function applyDocuments(text: string): Promise<string> {
  const file = join(workDirectory(), "documents.yaml");
  await writeFile(file, text);
  return ringwall("apply", "-f", file, "--wait", "120");
}

/** What Ringwall must know before a test goes on. */
export interface Expected {
  readonly pods?: readonly Pod[];
  /** NetworkPolicies as `NAMESPACE.NAME`. */
  readonly policies?: readonly string[];
  /** Namespaces that must have no other policies. */
  readonly namespaces?: readonly string[];
}

/** A connection to the operator API, for tests that read too often to start the CLI each time. */
export class Admin extends BusOperator {
  static async connect(): Promise<Admin> {
    const context = process.env.RINGWALL_CONTEXT;
    const globals = {
      context,
      prefix: "rw",
      environment: undefined,
      json: false,
      colour: false,
      retry: true,
    };
    const { bus } = await connectOperator(
      globals,
      { note: () => {} },
      new AbortController().signal,
    );
    return new Admin(bus);
  }

  /** Runs the CLI over this connection, and leaves it open. */
  ringwall(...args: readonly string[]): Promise<string> {
    const operator: Operator = {
      nowMs: Date.now,
      call: this.call.bind(this),
      callAll: this.callAll.bind(this),
      follow: this.follow.bind(this),
      [Symbol.asyncDispose]: async () => {},
    };
    return runWith(async () => operator, args);
  }

  /** Waits until Ringwall has read these objects from the cluster, and every agent has the result. */
  async converge(expected: Expected = {}): Promise<FleetSnapshot> {
    const fleet = await retry(async () => {
      const fleet = await readFleet(this);
      const problems = differences(fleet, expected);
      if (problems.length > 0) throw new Error(problems.join("\n"));
      return fleet;
    });
    // Convergence is reported for commits only, so commit something that changes no policy.
    await applyDocuments(`kind: AddressGroup
name: barrier
description: ${crypto.randomUUID()}
cidrs: [192.0.2.0/24]
`);
    await retry(async () => {
      const { converged, missing } = await convergenceOf(this);
      const lines = missing.map(
        ({ workload, reason, detail }) => `${workload}: ${reason} ${detail}`,
      );
      if (!converged) throw new Error(`not converged:\n${lines.join("\n")}`);
    });
    return fleet;
  }
}

/** Calls `Admin.converge` on a connection of its own. */
export async function converge(expected: Expected = {}): Promise<void> {
  await using admin = await Admin.connect();
  await admin.converge(expected);
}

function differences(fleet: FleetSnapshot, expected: Expected): string[] {
  const { pods = [], policies = [], namespaces = [] } = expected;
  const known = fleet.configuration.rulesets.flatMap(
    ({ name }) => /^cluster:k8s\.([^_]+)/.exec(name)?.[1] ?? [],
  );
  const isStale = (policy: string) =>
    namespaces.includes(policy.split(".")[0] ?? "") && !policies.includes(policy);
  const isRegistered = ({ id, addresses }: Pod) => {
    const registered = fleet.records.get(id)?.addresses.map((each) => each.split("/")[0]) ?? [];
    return addresses.every((address) => registered.includes(address));
  };
  return [
    ...pods.filter((pod) => !isRegistered(pod)).map(({ id }) => `${id} is not registered`),
    ...policies.filter((policy) => !known.includes(policy)).map((policy) => `${policy} is missing`),
    ...known.filter(isStale).map((policy) => `${policy} has not been removed`),
  ];
}
