import { YAML_LIMITS } from "../../packages/base/text-formats/src/index.ts";
import * as dns from "../../packages/host/domain-names/src/limits.ts";
import { SELECTOR_LIMITS } from "../../packages/labels/src/index.ts";
import { LIMITS as REPO_LIMITS } from "../../packages/model/declared/src/index.ts";
import { LIMITS } from "../../packages/model/policy/src/index.ts";
import { INPUT_FILE_LIMIT_BYTES } from "../../packages/operator/cli/src/input/read-input.ts";
import { CONTAINER_GUESTS_PER_HOST } from "../../packages/wire/src/node/index.ts";
import {
  MESSAGES_PER_SECOND,
  UNREGISTERED_LIMIT,
} from "../../services/agent-gateway/src/limits.ts";
import { MAX_ENDED_ASSIGNMENTS } from "../../services/flow-keeper/src/estate/address-history.ts";
import { MAX_DEPARTURES } from "../../services/flow-keeper/src/estate/former-guests.ts";
import { TOKEN_LIMITS } from "../../services/registrar/src/enrolment/token-check.ts";
import { REPORT_LIMITS } from "../../services/registrar/src/reports/limits.ts";
import {
  AUTHOR_BYTES,
  MESSAGE_BYTES,
  REVISION_BYTES,
} from "../../services/version-keeper/src/commits/commit-responses.ts";
import { HISTORY_VERSIONS } from "../../services/version-keeper/src/versions/history-index.ts";

type Row = readonly [what: string, limit: string];

const count = (value: number): string => value.toLocaleString("en-US");

function size(bytes: number): string {
  if (bytes % 2 ** 20 === 0) return `${bytes / 2 ** 20} MiB`;
  return bytes % 1024 === 0 ? `${bytes / 1024} KiB` : `${count(bytes)} bytes`;
}

function section(title: string, text: readonly string[], rows: readonly Row[]): string[] {
  const table = rows.map(([what, limit]) => `| ${what} | ${limit} |`);
  return [`## ${title}`, "", ...text, "", "| what | limit |", "|---|---|", ...table, ""];
}

const DOCUMENTS = section(
  "Documents",
  [
    "The CLI checks size, nesting and tokens before it parses a document, and so does the control plane.",
    "Limits marked * apply only to files that a commit adds or changes, so a stored tree that exceeds them still opens.",
  ],
  [
    ["Input file or standard input", size(INPUT_FILE_LIMIT_BYTES)],
    ["Size of a document", size(LIMITS.documentBytes)],
    ["Nesting of maps and lists", count(LIMITS.documentDepth)],
    [
      "YAML tokens of a document (values, punctuation, comments, line breaks) *",
      count(LIMITS.documentTokens),
    ],
    [
      "Text that aliases and merge keys add to a document",
      `${YAML_LIMITS.aliasFactor} times its size, up to ${size(YAML_LIMITS.aliasCharacters)}`,
    ],
    ["Rules in a ruleset", count(LIMITS.rulesPerRuleset)],
    ["Prefixes that address ranges add to a document", count(LIMITS.rangePrefixesPerDocument)],
    ["Domains in a rule", count(LIMITS.domainsPerRule)],
    ["Interfaces in a rule", count(LIMITS.interfacesPerRule)],
    ["Keys of a selector *", count(SELECTOR_LIMITS.keys)],
    ["Values of a selector, over all keys *", count(SELECTOR_LIMITS.values)],
    ["Label key, label value or name", size(LIMITS.labelBytes)],
    ["Connection tests in all documents", count(LIMITS.connectionTests)],
  ],
);

const COMMITS = section(
  "Commits and trees",
  [
    "The CLI checks the number and size of files before it uploads any. A refused commit changes nothing.",
    "Quarantines may take a tree over its limits. Other commits are then accepted unless they make it larger.",
  ],
  [
    ["Files in a tree, and documents in one `apply`", count(LIMITS.treeFiles)],
    ["Size of a file in a tree", size(LIMITS.treeFileBytes)],
    ["Size of a tree", size(LIMITS.treeBytes)],
    ["Workloads in quarantine", count(LIMITS.quarantines)],
    [
      "Further room in a tree for quarantines",
      `${count(LIMITS.quarantineFiles)} files, ${size(LIMITS.quarantineBytes)}`,
    ],
    ["Added and changed files of a commit", size(LIMITS.commitBytes)],
    ["Commit message, or reason for `--override`", size(MESSAGE_BYTES)],
    ["Author", size(AUTHOR_BYTES)],
    ["Git revision", size(REVISION_BYTES)],
    ["Ids of the hosts that one commit takes out of enforced mode", size(LIMITS.weakensBytes)],
  ],
);

const POLICIES = section(
  "Policies",
  [
    "A commit or dry run is refused if it takes a workload's policy over one of these limits, or further over.",
    "`--override` does not change that. Other commits are accepted with a warning, so you can repair a tree in steps.",
    "A [quarantine's](../policies/quarantine.md) rules and labels count towards no limit, and no limit refuses it or its release.",
    "",
    "Fleet growth can also take a policy over a limit. The workload is then DEGRADED. Until the policy fits again, it keeps",
    "its last policy and mode, and gets only these changes:",
    "",
    "- Quarantines and their releases arrive in full, with the mode that they set. A release also renews the workload's routes.",
    "  A workload that never had a policy denies everything after its own release, unless the release ends its enforcement.",
    "- Rules, ports, peers and route endpoints that are no longer allowed are removed, so a revocation still arrives.",
    "- New admin-tier deny rules and new peers of its deny rules are added as far as they fit.",
    "  New exceptions to them by interface or domain are not.",
    "- Nothing else is allowed, not even a peer that returns, and no other deny rule is lifted.",
  ],
  [
    ["`peersPerRule`: addresses and prefixes of one rule", count(LIMITS.peersPerRule)],
    [
      "`domainsPerPolicy`: distinct domains over all rules of a workload",
      count(LIMITS.domainsPerPolicy),
    ],
    ["`peersPerPolicy`: peers over all rules of a workload", count(LIMITS.peersPerPolicy)],
    ["`rulesPerPolicy`: rules of a workload, one for each protocol", count(LIMITS.rulesPerPolicy)],
    ["`policyBytes`: size of a workload's policy", size(LIMITS.policyBytes)],
    [
      "Further backends and endpoints of a pod or a node, for Gateway API routes",
      count(LIMITS.followedEndpoints),
    ],
  ],
);

const REPOS = section(
  "Declared repos",
  ["The limits of trees apply to a repo too."],
  [
    ["Nesting of folders", count(REPO_LIMITS.folderDepth)],
    ["Nesting of a JSON file", count(REPO_LIMITS.jsonDepth)],
    ["Size of a manifest or target", size(REPO_LIMITS.manifestBytes)],
    ["Nesting of a manifest or target", count(REPO_LIMITS.manifestDepth)],
    ["Size of the ledger", size(REPO_LIMITS.ledgerBytes)],
  ],
);

const WORKLOADS = section(
  "Workloads",
  ["The registrar refuses a whole report that exceeds one of these limits."],
  [
    ["Labels", count(LIMITS.labelsPerWorkload)],
    ["Addresses", count(REPORT_LIMITS.addresses)],
    ["Addresses of a guest", count(REPORT_LIMITS.guestAddresses)],
    ["Container guests of a host", count(CONTAINER_GUESTS_PER_HOST)],
    ["Pod CIDRs of a node", count(REPORT_LIMITS.guestNetworks)],
    ["Services", count(REPORT_LIMITS.services)],
    ["Outbound services", count(REPORT_LIMITS.outbounds)],
    ["Endpoints (services times service addresses)", count(REPORT_LIMITS.rows)],
    ["Attributes", count(REPORT_LIMITS.attributes)],
    ["Attribute key or value", size(REPORT_LIMITS.attributeBytes)],
    ["Annotations", size(LIMITS.annotationsBytes)],
    ["Keys", count(REPORT_LIMITS.keys)],
    ["Stored record", size(REPORT_LIMITS.recordBytes)],
  ],
);

const NAMES = section(
  "Domain names",
  [
    "These apply to each agent. A full store evicts its oldest entry. DNS traffic beyond a limit passes, and opens nothing.",
    "A guest's domains that do not fit match nothing. The guest is DEGRADED until there is room, and its other rules apply.",
  ],
  [
    ["Trusted resolvers", count(dns.MAX_RESOLVERS)],
    ["Domains in the rules of all guests together", count(LIMITS.domainsPerPolicy)],
    ["Addresses of one domain in a rule", count(dns.MAX_ADDRESSES_PER_PATTERN)],
    ["Addresses of all domains", count(dns.MAX_ADDRESSES)],
    ["Remembered address records", count(dns.MAX_RECORDS)],
    ["Remembered CNAME records, for allowed names and again for others", count(dns.MAX_ALIASES)],
    ["CNAME steps in an answer", count(dns.MAX_CNAME_STEPS)],
    ["Targets of an SRV answer", count(dns.MAX_SRV_TARGETS)],
    ["Addresses of wildcards whose names are renewed", count(dns.MAX_WATCHED_ADDRESSES)],
    ["Unanswered questions", count(dns.MAX_OPEN_QUESTIONS)],
    ["TCP connections to resolvers", count(dns.MAX_TCP_CONNECTIONS)],
    ["Answers waiting in the kernel", count(dns.MAX_QUEUED_PACKETS)],
    ["Queries per second from one guest", count(dns.MAX_GUEST_QUERIES_PER_S)],
  ],
);

const REQUESTS = section(
  "Queries, tokens and agents",
  [
    "The limits on a selector's keys and values apply to queries too. A gateway drops and [counts](metrics.md#agent-gateway) an agent's",
    "messages beyond a limit. It accepts an excess unregistered agent once its id is registered.",
  ],
  [
    ["Characters of a selector in a query", count(SELECTOR_LIMITS.characters)],
    ["Ids and patterns of a join token", count(TOKEN_LIMITS.ids)],
    ["Subnets of a join token", count(TOKEN_LIMITS.subnets)],
    ["Entries in `--services` of a token or workload", count(REPORT_LIMITS.allowedServices)],
    ["Uses of a join token", count(TOKEN_LIMITS.uses)],
    [
      "Lifetime of a join token, unless it is bound to a Kubernetes cluster",
      `${TOKEN_LIMITS.days} days`,
    ],
    ["Messages per second that a gateway reads from one agent", count(MESSAGES_PER_SECOND)],
    ["Sessions of unregistered agents on one gateway", count(UNREGISTERED_LIMIT)],
  ],
);

const HISTORY = section(
  "History",
  [
    "Beyond a limit, the oldest entry is forgotten. The [sizing guide](../setup/sizing.md) has the limits that you can set.",
  ],
  [
    ["Versions in a workload's history", count(HISTORY_VERSIONS)],
    ["Former holders of addresses, for attributing late flows", count(MAX_ENDED_ASSIGNMENTS)],
    ["Deleted or moved guests whose first flow record is still accepted", count(MAX_DEPARTURES)],
  ],
);

/** The limits reference, from the constants that the checks use. */
export function limitsPage(): string {
  return [
    "# Limits reference",
    "",
    "Generated by `npm run generate` from the code; do not edit. The limits are fixed.",
    "",
    ...[DOCUMENTS, COMMITS, POLICIES, NAMES, REPOS, WORKLOADS, REQUESTS, HISTORY].flat(),
  ].join("\n");
}
