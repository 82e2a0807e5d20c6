import { useId } from "preact/hooks";
import type { ConnectionAnswer, EndAnswer, RouteAnswer } from "../../shared/explain.ts";
import { useQuery } from "../client.ts";
import { ActionBadge, ModeBadge } from "../components/badges.tsx";
import { Command, shellQuote } from "../components/command.tsx";
import { formatCount } from "../components/numbers.ts";
import { QueryResult } from "../components/problem.tsx";
import { updateViewState, viewState } from "../view-state.ts";

/** Explains whether a connection is allowed, and where a service is routed. */
export function ExplainScreen() {
  const { from = "", to = "", target = "", caller = "", service = "" } = viewState.value;
  const isAsked = from !== "" && to !== "" && target !== "";
  const isRouteAsked = caller !== "" && service !== "";
  return (
    <div class="screen ask">
      <section>
        <div class="head">
          <h1>Is a connection allowed?</h1>
          {isAsked ? (
            <Command
              command={`explain ${shellQuote(from)} ${shellQuote(to)} ${shellQuote(target)}`}
            />
          ) : null}
        </div>
        <div class="question">
          <NameField
            name="from"
            label="From"
            placeholder="web-1 or 10.1.2.3"
            kind="workload"
            isFirst={true}
          />
          <NameField
            name="to"
            label="To"
            placeholder="db-1, 192.0.2.1 or example.com"
            kind="workload"
          />
          <NameField name="target" label="Port" placeholder="5432/tcp" />
        </div>
        {isAsked ? (
          // The key remounts the component, so it never shows the previous query's answer.
          <Connection key={`${from} ${to} ${target}`} ask={{ from, to, target }} />
        ) : (
          <p class="empty">Enter a source, a destination and a port.</p>
        )}
      </section>
      <section>
        <div class="head">
          <h2>How is a service routed?</h2>
          {isRouteAsked ? (
            <Command command={`explain route ${shellQuote(caller)} ${shellQuote(service)}`} />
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
  readonly kind?: "workload" | "service";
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
  readonly kind: "workload" | "service";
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

const VERDICTS: Readonly<Record<ConnectionAnswer["verdict"], readonly [string, string, string]>> = {
  allowed: ["●", "good", "Yes, a rule allows it"],
  passes: ["◐", "warn", "It is not blocked, but no rule allows it"],
  masqueraded: ["◐", "warn", "It is not blocked, because it comes from its host's address"],
  uncertain: ["◐", "warn", "It should be denied, but it may pass"],
  "cut-off": ["■", "bad", "No, a quarantined host does not forward it"],
  denied: ["■", "bad", "No, it is denied"],
};

function Connection({ ask }: { readonly ask: { from: string; to: string; target: string } }) {
  const answered = useQuery("connection", ask);
  return (
    <QueryResult of={answered} what="rules">
      {(answer) => {
        const [sign, tone, caption] = VERDICTS[answer.verdict];
        return (
          <div class="verdict-card" role="status">
            <p class={`big ${tone}`}>
              <span class="sign" aria-hidden="true">
                {sign}
              </span>
              {headline(answer) ?? caption}
            </p>
            {answer.ends.map((end) => (
              <End key={end.direction} end={end} />
            ))}
            {answer.notes.map((note) => (
              <p key={note} class="warn">
                {note}
              </p>
            ))}
          </div>
        );
      }}
    </QueryResult>
  );
}

/** Returns a headline that is more exact than the verdict's, if there is one. */
function headline({ verdict, deniedAt, ends, interfaces }: ConnectionAnswer): string | undefined {
  if (verdict === "allowed") {
    if (interfaces !== undefined) return `Yes, but only through ${interfaces.join(" or ")}`;
    const hasRule = ends.some(({ rules }) => rules.some(({ action }) => action === "allow"));
    return hasRule ? undefined : "Yes, no outbound rule denies it";
  }
  if (deniedAt === "") return undefined;
  if (verdict === "denied") return `No, it is denied at the ${deniedAt}`;
  return verdict === "passes"
    ? `It is not blocked, but the ${deniedAt}'s rules deny it`
    : undefined;
}

/** The rules that decided at one end of a connection. */
function End({ end }: { readonly end: EndAnswer }) {
  const { direction, workload, mode, rules, fallback, uncovered, nearest } = end;
  const towards = direction === "inbound" ? "from" : "to";
  return (
    <div class={`end ${direction}`}>
      <p class="caption">
        {direction === "inbound" ? "Inbound to" : "Outbound from"} {workload}, in{" "}
        <ModeBadge name={mode} /> mode
      </p>
      {rules.map(({ name, action, tier, peers, entries, note }) => (
        <p key={name}>
          <ActionBadge name={action} /> <strong>{name}</strong>
          {tier === "" ? "" : ` (${tier} tier)`}: {towards} {peers} on {entries}
          {note === "" ? null : <span class="warn"> ({note})</span>}
        </p>
      ))}
      {fallback === "" ? null : <p>{fallback}</p>}
      {uncovered.length === 0 ? null : (
        <p class="warn">
          but not {towards} {uncovered.join(", ")}
        </p>
      )}
      <Nearest nearest={nearest} />
    </div>
  );
}

function Nearest({ nearest }: Pick<EndAnswer, "nearest">) {
  if (nearest === undefined) return null;
  return (
    <div>
      <p>
        The closest rule is <strong>{nearest.name}</strong>, but
      </p>
      <ul class="misses">
        {nearest.misses.map((miss) => (
          <li key={miss}>{miss}</li>
        ))}
      </ul>
    </div>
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
  const { selected, isDeclared, shares, ports, notes, warnings, candidates } = answer;
  return (
    <div class="verdict-card" role="status">
      <p class="big">
        {selected === "" ? `Implicit route: all endpoints of ${service}` : `Route ${selected}`}
      </p>
      {shares.map(({ tags, percent, endpoints }) => (
        <p key={tags} class="split">
          <span class="number">{percent}</span> {tags}{" "}
          <span class="caption">
            {endpoints === 0 ? "no endpoint" : formatCount(endpoints, "endpoint")}
          </span>
        </p>
      ))}
      {ports.map(({ title, endpoints }) => (
        <p key={title} class="caption">
          {title}: {endpoints}
        </p>
      ))}
      {notes.map((note) => (
        <p key={note} class="caption">
          {note}
        </p>
      ))}
      {warnings.map((warning) => (
        <p key={warning} class="warn">
          {warning}
        </p>
      ))}
      {isDeclared ? null : (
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
