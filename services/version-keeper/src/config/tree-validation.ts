import type { Configuration, Finding } from "@ringwall/policy";
import type { CommitResponse } from "@ringwall/wire";

/** The result of admission and connection tests for a tree. */
export type TreeValidation =
  | { readonly kind: "rejected"; readonly response: CommitResponse }
  | {
      readonly kind: "admitted";
      readonly configuration: Configuration;
      readonly warnings: readonly Finding[];
      /** The reason given for overriding failed tests. Empty if no test failed. */
      readonly override: string;
    };
