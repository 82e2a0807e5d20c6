import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import {
  type Loadable,
  type RouteRow,
  shownMode,
  type VersionRow,
  type WorkloadAnswer,
  type WorkloadRoutes,
} from "../../shared/workloads.ts";
import { useQuery } from "../client.ts";
import { ModeBadge, StateBadge } from "../components/badges.tsx";
import { Command, shellQuote } from "../components/command.tsx";
import { formatCount } from "../components/numbers.ts";
import { Loading, ProblemNote, QueryResult } from "../components/problem.tsx";
import { Prose } from "../components/prose.tsx";
import { RouteShares } from "../components/route-shares.tsx";
import { Time } from "../components/time.tsx";
import { ViewLink } from "../components/view-link.tsx";
import { RuleTable } from "./rule-table.tsx";
import { LastSeen, versionText } from "./workloads.tsx";

const VERSIONS_SHOWN = 12;
const MODES = ["enforced", "simulation", "visibility"];

/** The detail screen of one workload. */
export function WorkloadScreen({ id }: { readonly id: string }) {
  const answered = useQuery("workload", { id });
  return (
    <div class="screen one">
      <p class="path">
        <ViewLink to={{ view: "workloads" }}>Workloads</ViewLink> /
      </p>
      <div class="head">
        <h1>{id}</h1>
        <Command command={`get workloads ${shellQuote(id)}`} />
      </div>
      <QueryResult of={answered} what={id}>
        {(answer) => <Workload answer={answer} />}
      </QueryResult>
    </div>
  );
}

function Workload({ answer }: { readonly answer: WorkloadAnswer }) {
  const { row, modeSource, keptThough, labels, services, facts, outbound } = answer;
  const isUnconfirmed = row.state !== undefined && row.acked !== row.version;
  const onceInForce = (note: string) => (isUnconfirmed && note ? `once in force: ${note}` : note);
  return (
    <>
      <dl class="figures">
        <Figure name="State">
          <StateBadge name={row.state} />{" "}
          <span class="caption">
            <Prose text={row.detail} />
          </span>
        </Figure>
        <Figure name="Mode">
          <ModeBadge name={shownMode(row)} />{" "}
          <span class="caption">
            {shownMode(row) === row.mode ? "" : "set to enforced "}from {modeSource}
            {isUnconfirmed ? "; not confirmed by its agent" : ""}
          </span>
        </Figure>
        {answer.host === "" ? null : (
          <Figure name="Host">
            <ViewLink to={{ view: "workloads", id: answer.host }}>{answer.host}</ViewLink>
          </Figure>
        )}
        <Figure name="Version">{versionText(row.version, row.acked)}</Figure>
        <Figure name="Addresses">
          <span class="addresses">{row.addresses.join("  ") || "none"}</span>
        </Figure>
        <Figure name="Last seen">
          <LastSeen row={row} />{" "}
          {row.agentVersion === "" ? null : <span class="caption">agent {row.agentVersion}</span>}
        </Figure>
      </dl>
      <p class="further">
        <ViewLink class="button" to={{ view: "flows", workload: row.id }}>
          Inbound flows
        </ViewLink>
        <ViewLink class="button" to={{ view: "flows", workload: row.id, direction: "outbound" }}>
          Outbound flows
        </ViewLink>
      </p>
      {isUnconfirmed ? (
        <div class="note warn unconfirmed">
          The mode and the rules on this page are those of version {row.version}, which may not be
          in force. Its agent has confirmed{" "}
          {row.acked === 0 ? "no version" : `version ${row.acked}`}.
        </div>
      ) : null}
      {row.isQuarantined ? (
        <div class="note warn">
          This workload is {answer.quarantine}. <Command command="quarantine --list" />
        </div>
      ) : null}
      {answer.hostNote === "" ? null : (
        <div class="note warn">
          <Prose text={answer.hostNote} />
        </div>
      )}
      {keptThough === "" ? null : (
        <div class="note warn">
          This workload stays enforced, although {keptThough}. Set its mode with a command below.
        </div>
      )}
      <Section title="Inbound rules" aside={onceInForce(answer.reachNote)}>
        <LoadableContent part={answer.rules} what="rules">
          {(rules) => <RuleTable rules={rules} direction="inbound" mode={row.mode} />}
        </LoadableContent>
      </Section>
      {outbound.state === "known" ? (
        <Section
          title="Outbound rules"
          aside={outbound.value.length === 0 ? "" : onceInForce(answer.sendNote)}
        >
          <RuleTable rules={outbound.value} direction="outbound" mode={row.mode} />
        </Section>
      ) : null}
      <div class="columns">
        <Section title="Labels">
          <table class="plain-table">
            <thead>
              <tr>
                <th scope="col">Label</th>
                <th scope="col">Value</th>
                <th scope="col">From</th>
              </tr>
            </thead>
            <tbody>
              {labels.map(({ key, value, source }) => (
                <tr key={key}>
                  <th scope="row">{key}</th>
                  <td>{value}</td>
                  <td class="quiet">{source}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Section>
        <Section title="Services and routes">
          <Routes id={row.id} services={services} routes={answer.routes} />
        </Section>
      </div>
      <Section title="Versions">
        <Command command={`history ${row.id}`} />
        <LoadableContent part={answer.versions} what="versions">
          {(versions) => <Versions versions={versions} />}
        </LoadableContent>
      </Section>
      <div class="columns">
        <Section title="Details">
          <dl class="facts">
            {facts.map(([name, value]) => (
              <div key={name}>
                <dt>{name}</dt>
                <dd>{value}</dd>
              </div>
            ))}
          </dl>
        </Section>
        <Section title="Make changes">
          <p class="caption">
            The console is read-only. Copy a command and run it in your terminal.
          </p>
          <div class="commands">
            {MODES.filter((mode) => mode !== row.mode && !row.isQuarantined).map((mode) => (
              <Command key={mode} command={`mode ${row.id} ${mode}`} />
            ))}
            <Command command={`label ${row.id} KEY=VALUE`} />
            <Command command={`quarantine ${row.id}${row.isQuarantined ? " --release" : ""}`} />
          </div>
        </Section>
      </div>
    </>
  );
}

function Figure({
  name,
  children,
}: {
  readonly name: string;
  readonly children: ComponentChildren;
}) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

interface SectionProps {
  readonly title: string;
  readonly aside?: string;
  readonly children: ComponentChildren;
}

function Section({ title, aside = "", children }: SectionProps) {
  return (
    <section>
      <h2>
        {title} {aside === "" ? null : <span class="caption">{aside}</span>}
      </h2>
      {children}
    </section>
  );
}

interface LoadableContentProps<Value> {
  readonly part: Loadable<Value>;
  readonly what: string;
  readonly children: (value: Value) => ComponentChildren;
}

function LoadableContent<Value>({ part, what, children }: LoadableContentProps<Value>) {
  switch (part.state) {
    case "loading":
      return <Loading what={what} />;
    case "problem":
      return <ProblemNote problem={part.problem} />;
    case "known":
      return <>{children(part.value)}</>;
  }
}

interface RoutesProps {
  readonly id: string;
  readonly services: WorkloadAnswer["services"];
  readonly routes: Loadable<WorkloadRoutes>;
}

function Routes({ id, services, routes }: RoutesProps) {
  return (
    <>
      <p>
        {services.length === 0 ? "Provides no services." : "Provides "}
        {services.map(({ service, ports }) => (
          <span key={service} class="service">
            <ViewLink to={{ view: "services", id: service }}>{service}</ViewLink> on{" "}
            {ports || "no port"}
          </span>
        ))}
      </p>
      <LoadableContent part={routes} what="routes">
        {({ rows, more }) =>
          rows.length === 0 ? (
            <p class="quiet">Declares no outbound services.</p>
          ) : (
            <ul class="routes">
              {rows.map((route) => (
                <Route key={`${route.service} ${route.selected}`} caller={id} route={route} />
              ))}
              {more === 0 ? null : (
                <li class="caption">
                  and {formatCount(more, "more route")} of the cluster; see{" "}
                  <ViewLink to={{ view: "services" }}>Services</ViewLink>
                </li>
              )}
            </ul>
          )
        }
      </LoadableContent>
    </>
  );
}

function Route({ caller, route }: { readonly caller: string; readonly route: RouteRow }) {
  const { service, selected, addresses } = route;
  return (
    <li>
      Calls <ViewLink to={{ view: "services", id: service }}>{service}</ViewLink>{" "}
      <span class="caption">
        by {selected === "" ? "the implicit route" : `route ${selected}`}
        {addresses.length === 0 ? "" : `, at ${addresses.join(" and ")}`}.{" "}
        <ViewLink to={{ view: "ask", caller, service }}>Explain</ViewLink>
      </span>
      <RouteShares route={route} />
    </li>
  );
}

function Versions({ versions }: { readonly versions: readonly VersionRow[] }) {
  const [isExpanded, setExpanded] = useState(false);
  if (versions.length === 0) return <p class="empty">No policy versions yet.</p>;
  const hidden = isExpanded ? 0 : Math.max(0, versions.length - VERSIONS_SHOWN);
  return (
    <>
      <ol class="versions">
        {versions
          .slice(0, versions.length - hidden)
          .map(({ version, timeUnixMs, commit, changes, note }) => (
            <li key={`${version} ${timeUnixMs}`}>
              <span class="version">{version}</span>
              <span class="caption">
                <Time unixMs={timeUnixMs} />
                {commit === 0 ? null : (
                  <>
                    ,{" "}
                    <ViewLink to={{ view: "changes", commit: `${commit}` }}>
                      commit {commit}
                    </ViewLink>
                  </>
                )}
              </span>
              <ul>
                {changes.map((change) => (
                  <li key={change}>{change}</li>
                ))}
                {note === "" ? null : <li class="quiet">{note}</li>}
              </ul>
            </li>
          ))}
      </ol>
      {hidden === 0 ? null : (
        <button type="button" class="expand" onClick={() => setExpanded(true)}>
          Show {formatCount(hidden, "older version")}
        </button>
      )}
    </>
  );
}
