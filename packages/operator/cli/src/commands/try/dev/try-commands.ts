import { relative, resolve, sep } from "node:path";
import type { WorkloadView } from "@ringwall/client";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { DEV_KEYS } from "../../../connection/context.ts";
import { commandName } from "./command-name.ts";

/** A suggested command and a description of what it demonstrates. */
export interface TryCommand {
  readonly what: string;
  readonly command: string;
}

/** How to reach the local control plane from a second terminal or a browser. */
export interface DevAccess {
  /** Directory with the admin credentials. */
  readonly keys: string;
  readonly prefix: string;
  /** URL of the console, if one is served. */
  readonly page?: string;
}

/** Returns a path as one shell word: relative inside the working directory, absolute outside it. */
export function pathArgument(path: string): string {
  const fromHere = relative("", path) || ".";
  return quoteShellWord(fromHere.split(sep)[0] === ".." ? resolve(path) : fromHere);
}

/** Returns the CLI invocation, with options, that reaches this control plane. */
export function cliInvocation({ keys, prefix }: DevAccess): string {
  const context = keys === resolve(DEV_KEYS) ? "" : ` --context ${pathArgument(keys)}`;
  return `${commandName()}${context}${prefix === "rw" ? "" : ` --prefix ${prefix}`}`;
}

/** Workloads that the suggested commands for the shop example refer to. */
const SHOP = ["batch-1", "cart-1", "stg-api-1", "payments-1"];

/** Suggests up to three commands for this fleet. They work as printed, in any order, repeatedly. */
export function tryCommands(reach: DevAccess, views: readonly WorkloadView[]): TryCommand[] {
  const ringwall = cliInvocation(reach);
  const isShop = SHOP.every((id) => views.some((view) => view.id === id));
  return isShop ? shopCommands(ringwall) : genericCommands(ringwall, views);
}

function genericCommands(ringwall: string, views: readonly WorkloadView[]): TryCommand[] {
  const [one, other = one] = views;
  if (one === undefined || other === undefined) {
    return [{ what: "list the workloads", command: `${ringwall} get workloads` }];
  }
  const label = one.labels[0];
  const alike = views.filter(({ labels }) =>
    labels.some(({ key, value }) => key === label?.key && value === label.value),
  );
  return [
    {
      what: "see where each label of a workload comes from",
      command: `${ringwall} get workloads ${one.id}`,
    },
    ...(label === undefined
      ? []
      : [
          {
            what: "change a mode: report what would be dropped, without dropping it",
            command: `${ringwall} mode ${label.key}=${label.value} simulation --expect ${alike.length}`,
          },
        ]),
    {
      what: "check whether one workload may reach another, and why",
      command: `${ringwall} explain ${one.id} ${other.id} 443/tcp`,
    },
  ];
}

function shopCommands(ringwall: string): TryCommand[] {
  return [
    {
      what: "change a label: a web server becomes a batch host, its peers follow",
      command: `${ringwall} label web-2 role=batch`,
    },
    {
      what: "change a mode: the cart denies what no rule allows",
      command: `${ringwall} mode 'role=cart env=prod' enforced --expect 1`,
    },
    {
      what: "explain a denial: staging may not reach production's payments",
      command: `${ringwall} explain stg-api-1 payments-1 8444/tcp`,
    },
  ];
}
