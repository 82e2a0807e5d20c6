import { namesFile, outboundName, type RouteShare, routeShares } from "@ringwall/agent";
import { Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { addLocalOptions, type LocalOptions, loadStoredPolicy } from "./local.ts";

interface RoutesOptions extends LocalOptions {
  readonly hosts?: boolean;
}

/** `ringwall agent routes`. */
export function agentRoutesCommand(context: CommandContext): Command {
  const command = new Command("routes")
    .summary("show where new connections to outbound services go")
    .option("--hosts", "print names and virtual addresses as a hosts file");
  return addLocalOptions(command).action((options: RoutesOptions, invoked: Command) =>
    withSession(context, invoked, (session) => routes(session, options)),
  );
}

async function routes({ out }: Session, options: RoutesOptions): Promise<void> {
  const { policy } = await loadStoredPolicy(options);
  if (options.hosts === true) {
    const text = namesFile(policy.outboundRoutes);
    out.result({ hosts: text }, () => text.trimEnd().split("\n"));
    return;
  }
  const parts = routeShares(policy.outboundRoutes);
  out.result(
    parts.map((part) => ({ ...part, name: outboundName(part.outbound) })),
    () =>
      parts.length === 0
        ? ["no outbound service has a route"]
        : out.table(
            [
              { title: "SERVICE", cell: ({ outbound }: RouteShare) => outbound },
              { title: "ADDRESS", cell: ({ virtualAddress }) => virtualAddress },
              { title: "PORT", cell: ({ servicePort }) => servicePort },
              {
                title: "SHARE",
                cell: ({ share }) => `${(share * 100).toFixed(1)} %`,
                align: "right",
              },
              { title: "SPLIT", cell: ({ split }) => split, flexible: true },
              { title: "ENDPOINTS", cell: ({ endpoints }) => endpoints.join(" "), flexible: true },
            ],
            parts,
          ),
  );
}
