import { useRef } from "preact/hooks";
import { place, type View } from "./address.ts";
import { link } from "./client.ts";
import { followKeys, KEYS } from "./keys.ts";
import { Notices } from "./notices.tsx";
import { PlaceLink } from "./parts/place-link.tsx";
import { AskScreen } from "./screens/ask.tsx";
import { ChangesScreen } from "./screens/changes.tsx";
import { CommitScreen } from "./screens/commit.tsx";
import { MatrixScreen } from "./screens/matrix.tsx";
import { NowScreen } from "./screens/now.tsx";
import { WorkloadScreen } from "./screens/workload.tsx";
import { WorkloadsScreen } from "./screens/workloads.tsx";

const NAMES: readonly (readonly [view: View, name: string])[] = [
  ["now", "Overview"],
  ["talk", "Connectivity"],
  ["workloads", "Workloads"],
  ["changes", "Changes"],
  ["ask", "Explain"],
];

/** The root component. */
export function App() {
  const keys = useRef<HTMLDialogElement>(null);
  const showKeys = () => keys.current?.showModal();
  const { view } = place.value;
  return (
    <>
      <a class="skip" href="#main">
        Skip to content
      </a>
      <header class="top">
        <PlaceLink to={{ view: "now" }} class="brand">
          <img src="/icon.svg" alt="" width="22" height="22" />
          <span>Ringwall</span>
        </PlaceLink>
        <nav aria-label="Screens">
          {NAMES.map(([each, name]) => (
            <PlaceLink key={each} to={{ view: each }} isCurrent={each === view}>
              {name}
            </PlaceLink>
          ))}
        </nav>
        <LinkState />
        <button type="button" class="plain" onClick={showKeys} aria-label="Keyboard shortcuts">
          <kbd>?</kbd>
        </button>
      </header>
      <Notices />
      <main id="main" tabIndex={-1}>
        <Screen />
      </main>
      <KeyList dialog={keys} show={showKeys} />
    </>
  );
}

function Screen() {
  const { view, id = "", commit = "" } = place.value;
  switch (view) {
    case "now":
      return <NowScreen />;
    case "talk":
      return <MatrixScreen />;
    case "workloads":
      return id === "" ? <WorkloadsScreen /> : <WorkloadScreen key={id} id={id} />;
    case "changes":
      return commit === "" ? (
        <ChangesScreen />
      ) : (
        <CommitScreen key={commit} sequence={Number(commit)} />
      );
    case "ask":
      return <AskScreen />;
  }
}

function LinkState() {
  const now = link.value;
  const isLive = now?.state === "live";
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
            : "disconnected"}
      </span>
    </span>
  );
}

interface KeyListProps {
  readonly dialog: { current: HTMLDialogElement | null };
  readonly show: () => void;
}

function KeyList({ dialog, show }: KeyListProps) {
  const follows = useRef(false);
  const take = (element: HTMLDialogElement | null) => {
    dialog.current = element;
    if (element !== null && !follows.current) followKeys(show);
    follows.current ||= element !== null;
  };
  return (
    <dialog ref={take} aria-labelledby="keys-title">
      <h2 id="keys-title">Keyboard shortcuts</h2>
      <dl class="keys">
        {KEYS.map(([key, does]) => (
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
