import type { Server } from "node:http";
import type { SessionStatus } from "@ringwall/agent";
import type { NameLearner } from "@ringwall/domain-names";
import type { ContainerHost } from "./container-host.ts";
import type { Guests } from "./guests.ts";

// An ESM import would load Node's WebSocket client too, which takes 11 MiB.
const { createServer } = process.getBuiltinModule("node:http");

/** The data behind the agent's HTTP endpoints. */
export interface AgentView {
  statuses(): readonly SessionStatus[];
  /** Returns undefined while the agent takes no guests. */
  readonly guests?: () => Guests | undefined;
  readonly containers?: ContainerHost | undefined;
  /** The port has no authentication, so it must never show learned names. */
  readonly names?: Pick<NameLearner, "problem"> | undefined;
  metricsPage(): Promise<string>;
}

/**
 * Serves `/livez`, `/readyz` (503 while a workload has no session, rules are not verified, or the
 * guests' rules are out of date), `/status` (JSON) and `/metrics`. Rejects when the port is taken.
 */
export async function startAgentHealth(
  host: string,
  port: number,
  view: AgentView,
): Promise<Server> {
  const server = createServer((request, response) => {
    const send = (status: number, body: string, type = "text/plain; charset=utf-8") => {
      response.writeHead(status, { "content-type": type }).end(body);
    };
    switch ((request.url ?? "/").split("?")[0]) {
      case "/livez":
        send(200, "ok\n");
        break;
      case "/readyz": {
        const closed = view.statuses().filter(({ phase }) => phase !== "open");
        const lines = closed.map(({ workload }) => `${workload} has no session`);
        for (const { workload, unverified } of view.statuses())
          if (unverified) lines.push(`${workload}: rules not verified: ${unverified}`);
        const outdated = view.guests?.()?.enforcer.outdatedReason;
        if (outdated) lines.push(`guests: ${outdated}`);
        const unfollowed = view.containers?.problem;
        if (unfollowed) lines.push(`containers: ${unfollowed}`);
        send(lines.length === 0 ? 200 : 503, `${lines.join("\n") || "ok"}\n`);
        break;
      }
      case "/status": {
        const guests = view.guests?.()?.view();
        const containers = view.containers?.view();
        const nameProblem = view.names?.problem;
        const statuses = view
          .statuses()
          .map((status) => ({ ...status, guests, containers, nameProblem }));
        send(200, `${JSON.stringify(statuses, numbersAsText)}\n`, "application/json");
        break;
      }
      case "/metrics":
        view.metricsPage().then(
          (page) => send(200, page),
          (error: unknown) => send(500, `${String(error)}\n`),
        );
        break;
      default:
        send(404, "not found; use /livez, /readyz, /status or /metrics\n");
    }
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(port, host, () => resolve());
  });
  return server;
}

function numbersAsText(_key: string, value: unknown): unknown {
  return typeof value === "bigint" ? value.toString() : value;
}
