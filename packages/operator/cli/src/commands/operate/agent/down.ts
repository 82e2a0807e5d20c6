import {
  isGuardHeld,
  NftablesGuestBackend,
  removeDnsTable,
  removeFlowTables,
} from "@ringwall/agent";
import { localBackend } from "@ringwall/host-setup";
import { Command, Option } from "commander";
import { stopIfInterrupted } from "../../../connection/interruption.ts";
import { type CommandContext, withSession } from "../../../session.ts";
import { addLocalOptions, type LocalOptions, withAgentErrors } from "./local.ts";

/** `ringwall agent down`. */
export function agentDownCommand(context: CommandContext): Command {
  const command = new Command("down")
    .summary("remove the agent's rules (stopping the agent keeps them)")
    .description(
      "Removes the tables `inet ringwall`, `inet ringwall_guests`, `bridge ringwall_ports`, " +
        "`bridge ringwall_hold`, `inet ringwall_hold`, " +
        "`bridge ringwall_quarantine`, `inet ringwall_dns`, `inet ringwall_reset_*`, `inet ringwall_seen`, " +
        "`inet ringwall_seen_out` and `inet ringwall_seen_guests`, the names of outbound " +
        "services and the rules that the next boot would load. The stored policy is kept, and the agent " +
        "applies it at its next start. Stop a running agent first, or it will restore the rules.",
    );
  const nft = new Option("--nft <binary>", "nft binary").default("nft").env("RINGWALL_NFT");
  return addLocalOptions(command)
    .addOption(nft)
    .action((options: LocalOptions & { readonly nft: string }, invoked: Command) =>
      withSession(context, invoked, async ({ out, interrupted }) => {
        const backend = localBackend(options);
        const before = await withAgentErrors(() => backend.current());
        const guests = new NftablesGuestBackend({
          directory: options.stateDir,
          nft: [options.nft],
        });
        const hadGuests = (await withAgentErrors(() => guests.current())) !== undefined;
        await stopIfInterrupted(interrupted);
        await withAgentErrors(() => backend.remove());
        await withAgentErrors(() => guests.remove());
        await withAgentErrors(() => removeFlowTables({ nft: [options.nft] }));
        await withAgentErrors(() => removeDnsTable([options.nft]));
        if (await withAgentErrors(() => isGuardHeld([options.nft])))
          out.warn(
            "an agent is running: it drops new connections until it has restored the rules, so stop it first",
          );
        const removed = [
          ...(before === undefined
            ? []
            : [`removed the rules of policy ${before.digest ?? "unknown"}`]),
          ...(hadGuests ? ["removed the rules of this host's guests"] : []),
        ];
        out.result({ removed: removed.length > 0, body: before?.digest ?? "" }, () =>
          removed.length > 0 ? removed : ["no rules were in force"],
        );
      }),
    );
}
