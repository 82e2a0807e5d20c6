import { useId } from "preact/hooks";
import type { NameKind, RouteAnswer } from "../../shared/explain.ts";
import { useQuery } from "../client.ts";
import { Command, shellQuote } from "../components/command.tsx";
import { QueryResult } from "../components/problem.tsx";
import { RouteShares } from "../components/route-shares.tsx";
import { updateViewState, viewState } from "../view-state.ts";
import { Connection } from "./explain-connection.tsx";

/** Explains whether a connection is allowed, and where a service is routed. */
export function ExplainScreen() {
  const { from = "", to = "", target = "", caller = "", service = "" } = viewState.value;
  const isAsked = from !== "" && to !== "";
  const isRouteAsked = caller !== "" && service !== "";
  return (
    <div class="screen ask">
      <section>
        <div class="head">
          <h1>Is a connection allowed?</h1>
          {isAsked ? (
            <Command
              command={`explain ${[from, to, target].filter(Boolean).map(shellQuote).join(" ")}`}
            />
          ) : null}
        </div>
        <div class="question">
          <NameField
            name="from"
            label="From"
            placeholder="web-1, 10.1.0.0/16 or role=web"
            kind="workload"
            isFirst={true}
          />
          <NameField
            name="to"
            label="To"
            placeholder="db-1, shop/payments or example.com"
            kind="destination"
          />
          <NameField name="target" label="Port" placeholder="5432, 53/udp or postgres" />
        </div>
        {isAsked ? (
          // The key remounts the component, so it never shows the previous query's answer.
          <Connection key={`${from} ${to} ${target}`} ask={{ from, to, target }} />
        ) : (
          <p class="empty">
            Enter a source and a destination. Each can be a workload, an address, a prefix or a
            selector. The destination can also be a service or a domain. Without a port, you get all
            that is allowed.
          </p>
        )}
      </section>
      <section>
        <div class="head">
          <h2>How is a service routed?</h2>
          {isRouteAsked ? (
            <Command
              command={`explain route ${shellQuote(caller.trim())} ${shellQuote(service.trim())}`}
            />
          ) : null}
        </div>
        <div class="question">
          <NameField name="caller" label="Caller" placeholder="api-1" kind="workload" />
          <NameField name="service" label="Service" placeholder="shop/payments" kind="service" />
        </div>
        {isRouteAsked ? (
          <Route key={`${caller} ${service}`} ask={{ workload: caller, service }} />
        ) : null}
      </section>
    </div>
  );
}

interface NameFieldProps {
  /** The URL parameter that holds this field's value. */
  readonly name: string;
  readonly label: string;
  readonly placeholder: string;
  readonly kind?: NameKind;
  readonly isFirst?: boolean;
}

function NameField({ name, label, placeholder, kind, isFirst }: NameFieldProps) {
  const list = useId();
  const value = viewState.value[name] ?? "";
  return (
    <label class="filter">
      <span class="caption">{label}</span>
      <input
        value={value}
        placeholder={placeholder}
        list={kind === undefined ? undefined : list}
        spellcheck={false}
        autocomplete="off"
        autocapitalize="off"
        data-first={isFirst === true ? "" : undefined}
        onInput={(event) => updateViewState({ [name]: event.currentTarget.value }, true)}
      />
      {kind === undefined ? null : <Names id={list} text={value} kind={kind} />}
    </label>
  );
}

interface NamesProps {
  readonly id: string;
  readonly text: string;
  readonly kind: NameKind;
}

function Names({ id, text, kind }: NamesProps) {
  const { answer = [] } = useQuery("names", { text, kind });
  return (
    <datalist id={id}>
      {answer.map((name) => (
        <option key={name} value={name} />
      ))}
    </datalist>
  );
}

function Route({ ask }: { readonly ask: { workload: string; service: string } }) {
  const answered = useQuery("route", ask);
  return (
    <QueryResult of={answered} what="routes">
      {(answer) => <RouteResult answer={answer} service={ask.service} />}
    </QueryResult>
  );
}

function RouteResult({
  answer,
  service,
}: {
  readonly answer: RouteAnswer;
  readonly service: string;
}) {
  const { selected, isDeclared, isLeftToKubeProxy, candidates } = answer;
  const unrouted = isLeftToKubeProxy
    ? `No route applies, so kube-proxy decides where the calls to ${service} go`
    : `Implicit route: all endpoints of ${service}`;
  return (
    <div class="verdict-card" role="status">
      <p class="big">{selected === "" ? unrouted : `Route ${selected}`}</p>
      <RouteShares route={answer} />
      {isDeclared || isLeftToKubeProxy ? null : (
        <p class="warn">
          The caller does not list this service as an outbound, so it gets no route.
        </p>
      )}
      {candidates.length === 0 ? null : (
        <table class="plain-table stacked">
          <thead>
            <tr>
              <th scope="col">Route</th>
              <th scope="col">Rank</th>
              <th scope="col">Reason</th>
            </tr>
          </thead>
          <tbody>
            {candidates.map(({ name, isSelected, rank, reason }) => (
              <tr key={name}>
                <th scope="row">
                  {isSelected ? "● " : ""}
                  {name}
                </th>
                <td>{rank}</td>
                <td>{reason}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </div>
  );
}
