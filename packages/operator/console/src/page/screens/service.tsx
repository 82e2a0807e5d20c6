import type { CallerGroup, EndpointRow, ServiceAnswer, Share } from "../../shared/services.ts";
import { useQuery } from "../client.ts";
import { Command, shellQuote } from "../components/command.tsx";
import { FlowProblem } from "../components/flow-notes.tsx";
import { formatCount, formatNumber } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { PortShares } from "../components/route-shares.tsx";
import { ViewLink, WorkloadLink } from "../components/view-link.tsx";

const SHARES_SHOWN = 20;

/** The detail screen of one service. */
export function ServiceScreen({ service }: { readonly service: string }) {
  const answered = useQuery("service", { service });
  return (
    <div class="screen services">
      <p class="path">
        <ViewLink to={{ view: "services" }}>Services</ViewLink> /
      </p>
      <div class="head">
        <h1>{service}</h1>
        <Command command={`get endpoints ${shellQuote(service)}`} />
      </div>
      <QueryResult of={answered} what={service}>
        {(answer) => <Service service={service} answer={answer} />}
      </QueryResult>
    </div>
  );
}

function Service({
  service,
  answer,
}: {
  readonly service: string;
  readonly answer: ServiceAnswer;
}) {
  const { endpoints, endpointCount, groups, moreGroups, flows } = answer;
  return (
    <>
      <section>
        <h2>Routes and their callers</h2>
        {groups.length === 0 ? (
          <p class="quiet">No workload has this service among its outbounds.</p>
        ) : null}
        {groups.length > 0 && flows.state === "problem" ? (
          <FlowProblem problem={flows.problem} />
        ) : null}
        {groups.map((group) => (
          <Route
            key={`${group.selected} ${group.clusterIps} ${group.callers[0]}`}
            service={service}
            group={group}
            flows={flows.state}
          />
        ))}
        {moreGroups > 0 ? (
          <p class="caption">and {formatCount(moreGroups, "more route")} with fewer callers</p>
        ) : null}
      </section>
      <section>
        <h2>Endpoints</h2>
        {endpointCount === 0 ? (
          <p class="quiet">No workload serves this service.</p>
        ) : (
          <Endpoints rows={endpoints} />
        )}
        {endpointCount > endpoints.length ? (
          <p class="caption">
            and {formatCount(endpointCount - endpoints.length, "more endpoint")}
          </p>
        ) : null}
      </section>
    </>
  );
}

interface RouteProps {
  readonly service: string;
  readonly group: CallerGroup;
  readonly flows: ServiceAnswer["flows"]["state"];
}

function Route({ service, group, flows }: RouteProps) {
  const { selected, callers, callerCount, clusterIps, candidates, notes, warnings } = group;
  return (
    <div class="card route">
      <div class="head">
        <h3>{selected === "" ? "Implicit route" : `Route ${selected}`}</h3>
        <Command command={`explain route ${shellQuote(callers[0] ?? "")} ${shellQuote(service)}`} />
      </div>
      <p class="callers">
        Taken by{" "}
        {callers.map((id, at) => (
          <span key={id}>
            {at === 0 ? "" : ", "}
            <WorkloadLink id={id} />
          </span>
        ))}
        {callerCount > callers.length
          ? ` and ${formatNumber(callerCount - callers.length)} more`
          : ""}
        {clusterIps.length === 0 ? "" : `, instead of kube-proxy at ${clusterIps.join(" and ")}`}
      </p>
      <ul class="caption why">
        {candidates.length === 0 ? (
          <li>No route matches, so all endpoints form one split.</li>
        ) : null}
        {candidates.map(({ name, isSelected, reason }) => (
          <li key={name}>
            {isSelected ? `It wins as the ${reason}.` : `${name} loses: ${reason}.`}
          </li>
        ))}
        {notes.map((note) => (
          <li key={note}>{note}</li>
        ))}
      </ul>
      {warnings.map((warning) => (
        <p key={warning} class="warn">
          {warning}
        </p>
      ))}
      <Shares group={group} flows={flows} />
    </div>
  );
}

function Shares({
  group: { selected, shares, ports, declaredPort, callers, sampled, callerCount },
  flows,
}: Omit<RouteProps, "service">) {
  if (shares.length === 0) return null;
  const total = shares.reduce((sum, { connections }) => sum + connections, 0);
  const whose = sampled < callerCount ? `${formatNumber(sampled)} of the callers` : "the callers";
  return (
    <>
      <table class="plain-table shares">
        <thead>
          <tr>
            <th scope="col">{selected === "" ? "Endpoint" : "Split"}</th>
            <th scope="col">Declared</th>
            <th scope="col">Observed</th>
            <th scope="col" class="wide number">
              Connections
            </th>
          </tr>
        </thead>
        <tbody>
          {shares.slice(0, SHARES_SHOWN).map(({ name, declared, observed, connections }) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>
                <ShareBar share={declared} kind="declared" />
              </td>
              <td>
                {observed === undefined ? (
                  <span class="quiet">-</span>
                ) : (
                  <ShareBar share={observed} kind="observed" />
                )}
              </td>
              <td class="wide number">{flows === "known" ? formatNumber(connections) : ""}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {shares.length > SHARES_SHOWN ? (
        <p class="caption">and {formatNumber(shares.length - SHARES_SHOWN)} more</p>
      ) : null}
      {declaredPort === "" ? null : (
        <>
          <p class="caption">
            Declared: for {declaredPort}. The shares of {callers[0]} differ by port:
          </p>
          <PortShares ports={ports} />
        </>
      )}
      {flows === "known" ? (
        <p class="caption">
          {total === 0
            ? "The callers have reported no connection to these endpoints today (UTC)."
            : `Observed: what ${whose} have reported today (UTC), including direct calls and calls from before a change.`}
        </p>
      ) : null}
    </>
  );
}

function ShareBar({
  share,
  kind,
}: {
  readonly share: Share;
  readonly kind: "declared" | "observed";
}) {
  return (
    <span class="split-share">
      <span class="percent">{share.percent}</span>
      <span class="track" aria-hidden="true">
        <span class={kind} style={{ width: `${share.fraction * 100}%` }} />
      </span>
    </span>
  );
}

function Endpoints({ rows }: { readonly rows: readonly EndpointRow[] }) {
  return (
    <table class="plain-table endpoints">
      <thead>
        <tr>
          <th scope="col">Workload</th>
          <th scope="col">Health</th>
          <th scope="col" class="wide">
            Addresses
          </th>
          <th scope="col">Ports</th>
          <th scope="col" class="wide number">
            Weight
          </th>
          <th scope="col" class="wide">
            Tags
          </th>
        </tr>
      </thead>
      <tbody>
        {rows.map(({ workload, isSlice, health, reason, addresses, ports, weight, tags }) => (
          <tr key={`${workload} ${addresses} ${ports}`}>
            <th scope="row">{isSlice ? workload : <WorkloadLink id={workload} />}</th>
            <td>
              <span class={`state ${health === "healthy" ? "good" : "warn"}`}>
                <span class="sign" aria-hidden="true">
                  {health === "healthy" ? "●" : "▲"}
                </span>
                {health || "no address"}
              </span>
              {reason === "" ? null : <p class="caption">{reason}</p>}
            </td>
            <td class="wide">{addresses.join(" ")}</td>
            <td>{ports}</td>
            <td class="wide number">{weight}</td>
            <td class="wide quiet">{tags.join(" ")}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
