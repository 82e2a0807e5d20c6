import { useSignalEffect } from "@preact/signals";
import { useRef } from "preact/hooks";
import { Account } from "./account.tsx";
import { link } from "./client.ts";
import { ViewLink } from "./components/view-link.tsx";
import { Notices } from "./notices.tsx";
import { SampleNotice } from "./sample-notice.tsx";
import { ChangesScreen } from "./screens/changes.tsx";
import { CommitScreen } from "./screens/commit.tsx";
import { ExplainScreen } from "./screens/explain.tsx";
import { FlowsScreen } from "./screens/flows.tsx";
import { MapScreen } from "./screens/map/map.tsx";
import { MatrixScreen } from "./screens/matrix.tsx";
import { OverviewScreen } from "./screens/overview.tsx";
import { RulesetScreen } from "./screens/ruleset.tsx";
import { RulesetsScreen } from "./screens/rulesets.tsx";
import { ServiceScreen } from "./screens/service.tsx";
import { ServicesScreen } from "./screens/services.tsx";
import { WorkloadScreen } from "./screens/workload.tsx";
import { WorkloadsScreen } from "./screens/workloads.tsx";
import { installShortcuts, SHORTCUTS } from "./shortcuts.ts";
import { subjectOf, type View, type ViewState, viewState } from "./view-state.ts";

const NAMES: readonly (readonly [view: View, name: string])[] = [
  ["now", "Overview"],
  ["talk", "Connectivity"],
  ["workloads", "Workloads"],
  ["changes", "Changes"],
  ["ask", "Explain"],
  ["flows", "Flows"],
  ["map", "Map"],
  ["services", "Services"],
  ["rules", "Rules"],
];

/** The root component. */
export function App() {
  const keys = useRef<HTMLDialogElement>(null);
  const showKeys = () => keys.current?.showModal();
  const { view } = viewState.value;
  useSignalEffect(() => {
    document.title = titleOf(viewState.value, link.value?.environment);
  });
  return (
    <>
      <a class="skip" href="#main">
        Skip to content
      </a>
      <header class="top">
        <ViewLink to={{ view: "now" }} class="brand">
          <img src="/icon.svg" alt="" width="22" height="22" />
          <span>Ringwall</span>
        </ViewLink>
        <nav aria-label="Screens">
          {NAMES.map(([each, name]) => (
            <ViewLink key={each} to={{ view: each }} isCurrent={each === view}>
              {name}
            </ViewLink>
          ))}
        </nav>
        <ConnectionIndicator />
        <Account />
        <button type="button" class="plain" onClick={showKeys} aria-label="Keyboard shortcuts">
          <kbd>?</kbd>
        </button>
      </header>
      <Notices />
      <SampleNotice />
      <main id="main" tabIndex={-1}>
        <Screen />
      </main>
      <ShortcutDialog dialog={keys} show={showKeys} />
    </>
  );
}

/** The most specific part comes first, because a tab shows little of it. */
function titleOf(state: ViewState, environment: string | undefined): string {
  const [, name] = NAMES.find(([each]) => each === state.view) ?? [];
  return [subjectOf(state), name, environment, "Ringwall"].filter(Boolean).join(" · ");
}

function Screen() {
  const { view, id = "", commit = "" } = viewState.value;
  switch (view) {
    case "now":
      return <OverviewScreen />;
    case "talk":
      return <MatrixScreen />;
    case "workloads":
      return id === "" ? <WorkloadsScreen /> : <WorkloadScreen key={id} id={id} />;
    case "changes":
      return commit === "" ? <ChangesScreen /> : <CommitScreen key={commit} name={commit} />;
    case "flows":
      return <FlowsScreen />;
    case "ask":
      return <ExplainScreen />;
    case "rules":
      return id === "" ? <RulesetsScreen /> : <RulesetScreen key={id} name={id} />;
    case "map":
      return <MapScreen />;
    case "services":
      return id === "" ? <ServicesScreen /> : <ServiceScreen key={id} service={id} />;
  }
}

function ConnectionIndicator() {
  const now = link.value;
  const isLive = now?.state === "live" && now.downServices.length === 0;
  return (
    <span class="link-state">
      {now?.environment ? <span class="environment">{now.environment}</span> : null}
      <span class={isLive ? "good" : "quiet"}>
        <span class="sign" aria-hidden="true">
          {isLive ? "●" : "○"}
        </span>
        {isLive
          ? "live"
          : now === undefined || now.state === "connecting"
            ? "connecting"
            : now.state === "live"
              ? "out of date"
              : "disconnected"}
      </span>
    </span>
  );
}

interface ShortcutDialogProps {
  readonly dialog: { current: HTMLDialogElement | null };
  readonly show: () => void;
}

function ShortcutDialog({ dialog, show }: ShortcutDialogProps) {
  const follows = useRef(false);
  const take = (element: HTMLDialogElement | null) => {
    dialog.current = element;
    if (element !== null && !follows.current) installShortcuts(show);
    follows.current ||= element !== null;
  };
  return (
    <dialog ref={take} aria-labelledby="keys-title">
      <h2 id="keys-title">Keyboard shortcuts</h2>
      <dl class="keys">
        {SHORTCUTS.map(([key, does]) => (
          <div key={key}>
            <dt>
              <kbd>{key}</kbd>
            </dt>
            <dd>{does}</dd>
          </div>
        ))}
      </dl>
      <form method="dialog">
        <button type="submit">Close</button>
      </form>
    </dialog>
  );
}
