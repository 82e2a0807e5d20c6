import type { Operator } from "@ringwall/client";
import type { Signer } from "@ringwall/declared";

/** What a command's credentials say about their holder. */
export interface Access {
  readonly signer: Signer;
  readonly scope?:
    | { readonly selector: string; readonly namespaces: readonly string[] }
    | undefined;
  /** Undefined for roles that cannot commit, and for credentials that do not name their role. */
  readonly commitRole?: "author" | "operator" | undefined;
}

/** Shows how far a long step has come. */
export interface ProgressCounter {
  show(what: string, done: number, all?: number): void;
  clear(): void;
}

/** What the workflows need from the command that runs them. */
export interface ChangeContext {
  /** Connects to the control plane on first use, and returns the same client afterwards. */
  readonly operator: () => Promise<Operator>;
  /** True if `operator` answers from an exported file. */
  readonly isSnapshot: boolean;
  readonly globals: { readonly environment?: string | undefined };
  /** Reads the credentials. Throws OperatorError if there are none. */
  readonly access: () => Access;
  readonly warn: (text: string) => void;
  /** Starts a counter of files. */
  readonly progress: () => ProgressCounter;
}
