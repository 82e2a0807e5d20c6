import type { ComponentChildren } from "preact";
import type { LinkAnswer } from "../shared/queries.ts";
import { link } from "./client.ts";
import { Command } from "./components/command.tsx";
import { Prose } from "./components/prose.tsx";
import { formatClock } from "./components/time.tsx";

/** The data that is unavailable while each service is down. */
const DATA_BY_SERVICE: Readonly<Record<string, string>> = {
  registrar: "the list of workloads",
  renderer: "policy updates after a commit or a workload change",
  "version-keeper": "configuration, commits and versions",
  "agent-gateway": "agent states and rollout progress",
};

/** Banners above every screen for connection and control plane problems. */
export function Notices() {
  const now = link.value;
  if (now === undefined) return null;
  return (
    <section class="notices" aria-label="Problems" aria-live="polite">
      <ConnectionNotice now={now} />
      {now.state === "live" && now.serverProblems.length > 0 ? <ServersNotice now={now} /> : null}
      {now.held === "" ? null : <HeldNotice now={now} />}
      {now.state === "live" && now.downServices.length > 0 ? <ServiceDownNotice now={now} /> : null}
    </section>
  );
}

function ConnectionNotice({ now }: { readonly now: LinkAnswer }) {
  const asOf = now.heardUnixMs === 0 ? null : <AsOf unixMs={now.heardUnixMs} />;
  switch (now.state) {
    case "nats-down":
      return (
        <Banner tone="warn" title="NATS is unreachable">
          {asOf} Updates resume when NATS is back. Hosts keep their policy.
        </Banner>
      );
    case "gone":
      if (now.role !== "") {
        return (
          <Banner tone="warn" title="The console is unreachable">
            {asOf} This page reconnects by itself.
          </Banner>
        );
      }
      return (
        <Banner tone="warn" title="The console has stopped">
          {asOf} To reconnect, restart it and open the URL that it prints:{" "}
          <code>{now.command}</code>
        </Banner>
      );
    case "refused":
      // A signed-in user's page reloads instead: see account.tsx.
      if (now.role !== "") return null;
      return (
        <Banner tone="warn" title="This page's session has expired">
          The console was restarted. Open the new URL that it printed.
        </Banner>
      );
    default:
      return null;
  }
}

function AsOf({ unixMs }: { readonly unixMs: number }) {
  return (
    <strong class="as-of">
      Showing data as of <time>{formatClock(unixMs)}</time>.
    </strong>
  );
}

function ServersNotice({ now }: { readonly now: LinkAnswer }) {
  return (
    <Banner tone="bad" title="The servers need attention">
      {now.serverProblems.join("; ")}. For the repair: <Command command="doctor" />
    </Banner>
  );
}

function HeldNotice({ now }: { readonly now: LinkAnswer }) {
  return (
    <Banner tone="bad" title="The control plane is held">
      {now.held}. Nothing new is sent, and hosts keep their policy. To recover,{" "}
      {now.holdAdvice === "" ? (
        <>
          restore the missing stream or accept the current state:{" "}
          <Command command={now.acceptCommand} />
        </>
      ) : (
        <Prose text={`${now.holdAdvice}.`} />
      )}
    </Banner>
  );
}

function ServiceDownNotice({ now }: { readonly now: LinkAnswer }) {
  return (
    <>
      {now.downServices.map(({ name: service, heardUnixMs }) => (
        <Banner key={service} tone="warn" title={`The ${service} is not responding`}>
          Unavailable: {DATA_BY_SERVICE[service]}.{" "}
          {heardUnixMs === 0 ? null : <AsOf unixMs={heardUnixMs} />} Hosts keep their policy.
        </Banner>
      ))}
    </>
  );
}

interface BannerProps {
  readonly tone: "warn" | "bad";
  readonly title: string;
  readonly children: ComponentChildren;
}

function Banner({ tone, title, children }: BannerProps) {
  return (
    <div class={`bar ${tone}`}>
      <span class="sign" aria-hidden="true">
        {tone === "bad" ? "■" : "▲"}
      </span>
      <div>
        <strong>{title}.</strong> {children}
      </div>
    </div>
  );
}
