import { YAML_LIMITS } from "@ringwall/text-formats";

/**
 * Product limits, enforced where input enters. Sizes are in bytes unless the name says otherwise.
 */
export const LIMITS = {
  /** Bytes of a label key or value. */
  labelBytes: 63,
  /** Labels of one workload, inventory labels included. */
  labelsPerWorkload: 64,
  /** Rules of one ruleset in each direction. */
  rulesPerRuleset: 1_000,
  /** Highest priority number of a ruleset. */
  priority: 1_000,
  /** Prefixes under `except` in one ruleset. Each can split a network into up to 128 prefixes. */
  exceptsPerRuleset: 4_096,
  /** Prefixes that the address ranges of one document add, with the exceptions of those ranges. */
  rangePrefixesPerDocument: 4_096,
  /** Interfaces of one rule. */
  interfacesPerRule: 8,
  /** Distinct domain patterns of one rule. */
  domainsPerRule: 64,
  /** Distinct domain patterns of one rendered policy. Each needs two sets in the kernel. */
  domainsPerPolicy: 1_024,
  /** Peers of one resolved rule. */
  peersPerRule: 65_536,
  /** Resolved rules per policy. Kernel load time grows quadratically: about 8 s at this limit. */
  rulesPerPolicy: 8_192,
  /** Marshalled size of one rendered policy. */
  policyBytes: 32 * 1024 * 1024,
  /** Splits and endpoints of one pod's followed routes, which do not count towards `policyBytes`. */
  followedEndpoints: 100_000,
  /** Peers of one rendered policy over all of its rules. */
  peersPerPolicy: 2_000_000,
  /** Highest port. */
  port: 65_535,
  /** Size of one authored document. */
  documentBytes: 1024 * 1024,
  /** Nesting of one authored document, in maps and lists. */
  documentDepth: YAML_LIMITS.depth,
  /** YAML tokens of one new document: values, punctuation, comments and line breaks. */
  documentTokens: 250_000,
  /** Total size of the blobs in one commit. */
  commitBytes: 16 * 1024 * 1024,
  /** Maximum address classes times rulesets for connection analysis. This many bits are 1 GiB. */
  comparedClasses: 2 ** 33,
  /** Connection tests across all documents. */
  connectionTests: 5_000,
  /** Total size of the workload ids that one commit weakens, counting two extra bytes per id. */
  weakensBytes: 256 * 1024,
  /** Size of the endpoint annotations in one report. */
  annotationsBytes: 256 * 1024,
  /** Number of files in one tree. */
  treeFiles: 100_000,
  /** Size of one file in a tree. */
  treeFileBytes: 16 * 1024 * 1024,
  /** Total size of all files in a tree. */
  treeBytes: 512 * 1024 * 1024,
  /** Workloads in quarantine. Each adds two rules to every policy, beyond the limits above. */
  quarantines: 500,
  /** Further files of a tree for quarantines. Each has up to 4 rulesets and 17 inventory units. */
  quarantineFiles: 10_500,
  /** Further bytes of a tree for quarantines. */
  quarantineBytes: 128 * 1024 * 1024,
  /** Nesting of a JSON file. */
  jsonDepth: 128,
} as const;

/** A limit's name. */
export type LimitName = keyof typeof LIMITS;
