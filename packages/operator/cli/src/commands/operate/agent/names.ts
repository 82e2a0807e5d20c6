import {
  formatIp,
  isDomainPattern,
  matchesDomain,
  normalizeDomain,
  parseIp,
} from "@ringwall/addresses";
import type { NamesView } from "@ringwall/agent";
import { OperatorError } from "@ringwall/basics";
import { readNamesView } from "@ringwall/host-setup";
import { Command } from "commander";
import { foldLine } from "../../../output/fold-line.ts";
import type { Out } from "../../../output/out.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";

interface NameRow {
  readonly name: string;
  readonly address: string;
  readonly expiresInSeconds: number;
  readonly patterns: readonly string[];
  readonly adopted: boolean;
}

/** `ringwall agent names`. */
export function agentNamesCommand(context: CommandContext): Command {
  return new Command("names")
    .summary("list the addresses that the agent has learned from DNS")
    .description(
      "Lists the addresses that trusted resolvers gave this host and its guests, and the domains " +
        "in rules that match them. Needs a running agent, and root.",
    )
    .argument("[name]", "show only this name, wildcard or address")
    .action((name: string | undefined, _options: unknown, invoked: Command) =>
      withSession(context, invoked, (session) => listNames(session, name)),
    );
}

async function listNames({ out, context }: Session, wanted: string | undefined): Promise<void> {
  const isWanted = wanted === undefined ? () => true : parseFilter(wanted);
  const view = await readNamesView(context.environment, "names");
  if (view instanceof OperatorError) throw view;
  const { compare } = new Intl.Collator("en", { numeric: true });
  const names = view.names
    .map(({ name, address, expiresInMs, patterns, isAdopted }): NameRow => {
      const expiresInSeconds = Math.max(0, Math.ceil(expiresInMs / 1000));
      return { name, address, expiresInSeconds, patterns, adopted: isAdopted };
    })
    .filter(isWanted)
    .sort((a, b) => compare(a.name, b.name) || compare(a.address, b.address));
  out.result({ ...view, names }, () => [
    ...(names.length > 0 ? tableLines(out, names) : emptyLines(view, wanted)),
    "",
    ...foldLine(`trusted resolvers: ${view.resolvers.join(", ") || "none"}`, out.columns, 2),
    ...(view.problem === ""
      ? []
      : foldLine(`${out.paint.red("names not learned:")} ${view.problem}`, out.columns, 2)),
  ]);
}

function parseFilter(text: string): (row: NameRow) => boolean {
  const ip = parseIp(text);
  if (ip !== undefined) return ({ address }) => address === formatIp(ip);
  const pattern = normalizeDomain(text);
  if (isDomainPattern(pattern)) {
    // An adopted address has only the pattern of its set as a name.
    return ({ name }) => matchesDomain(pattern, name) || matchesDomain(name, pattern);
  }
  throw new OperatorError("usage", `"${text}" is not a domain name or an IP address`, {
    hint: "write api.example.com, '*.example.com' or 192.0.2.7",
  });
}

function emptyLines(
  { observes, counts, problem }: NamesView,
  wanted: string | undefined,
): string[] {
  const line = `no addresses learned${wanted === undefined ? "" : ` for ${wanted}`}`;
  if (observes || counts.records > 0 || problem !== "") return [line];
  return [line, "The agent learns only while a rule has a domain, or with --dns-observe yes."];
}

function tableLines(out: Out, names: readonly NameRow[]): readonly string[] {
  return out.table<NameRow>(
    [
      { title: "NAME", cell: ({ name, adopted }) => (adopted ? "(before restart)" : name) },
      { title: "ADDRESS", cell: ({ address }) => address },
      { title: "EXPIRES", cell: (row) => formatRemaining(row.expiresInSeconds), align: "right" },
      { title: "MATCHES", cell: ({ patterns }) => patterns.join(" ") || "-", flexible: true },
    ],
    names,
  );
}

function formatRemaining(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}
