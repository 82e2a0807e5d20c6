import type { V1Pod } from "@kubernetes/client-node";
import { messageOf } from "@ringwall/basics";
import { Command, InvalidArgumentError, Option } from "commander";
import { withKeyErrors } from "../../input/key-errors.ts";
import type * as Actions from "../../kubernetes/actions.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { readPositive } from "../shared/options.ts";

/** `ringwall kubernetes connect|export-keys|setup|clean-nodes`. */
export function kubernetesCommand(context: CommandContext): Command {
  const kubernetes = new Command().description(
    "Works with an installation of the Helm chart, through KUBECONFIG or ~/.kube/config.",
  );
  const subcommand = (
    name: string,
    work: (actions: typeof Actions, session: Session, command: Command) => Promise<void>,
  ): Command => {
    const command = kubernetes
      .command(name)
      .option("-n, --namespace <name>", "namespace of the installation", "ringwall")
      .option("--kube-context <name>", "context of the kubeconfig (default: the current one)");
    return command.action(async () => {
      // Any command line with the word "kubernetes" loads this file, and the client is large.
      const actions = await import("../../kubernetes/actions.ts");
      await withSession(context, command, (session) =>
        withKeyErrors(() => work(actions, session, command)),
      );
    });
  };
  subcommand("connect", ({ connect }, session, command) => connect(session, command.opts()))
    .summary("connect this CLI to the cluster's control plane")
    .description(
      "Saves the admin's credentials from the cluster, in place of the cluster that you connected " +
        "before. Later commands reach NATS through the API server by themselves.",
    )
    .option("--out <folder>", "write a folder for --context, and keep the default");
  subcommand("export-keys", ({ exportKeys }, session, command) =>
    exportKeys(session, command.processedArgs[0], command.opts()),
  )
    .summary("copy the keys out of the cluster")
    .description(
      "Copies the keys that the setup created into a directory for the commands `keys` and `operator`.",
    )
    .argument("<directory>", "new keys directory");
  subcommand("setup", ({ setup }, session, command) => setup(session, command.opts()))
    .summary("create the keys and the join token (the chart runs this)")
    .description(
      "Creates the missing keys, a first commit that follows the cluster's policies, and the join " +
        "token. Changes nothing while the Secret ringwall-join exists.",
    )
    .addOption(
      new Option("--mode <mode>", "mode of all pods in the first commit")
        .choices(["visibility", "simulation", "enforced"])
        .default("simulation"),
    );
  subcommand("clean-nodes", ({ cleanNodes }, session, command) =>
    cleanNodes(session, command.opts()),
  )
    .summary("remove the nodes' rules (the chart runs this)")
    .description(
      "Runs a pod on each node whose agent has stopped, deletes the setup's join token, and withdraws the status of Gateway API routes. Changes " +
        "nothing while the agents' DaemonSet exists. Exits with 7 if it could not clean a node or a route.",
    )
    .requiredOption("--pod <json>", "Pod that cleans one node", readPod)
    .option("--timeout <seconds>", "how long to wait for the nodes", readPositive, 120);
  return kubernetes;
}

function readPod(text: string): V1Pod {
  try {
    const pod = JSON.parse(text);
    if (!Array.isArray(pod?.spec?.containers)) throw new Error("spec.containers is missing");
    return pod;
  } catch (error) {
    throw new InvalidArgumentError(`Expected a Pod in JSON: ${messageOf(error)}`);
  }
}
