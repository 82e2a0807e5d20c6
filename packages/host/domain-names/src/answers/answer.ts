/** What a resolver said about the name in a question. All names are normalized. */
export interface Answer {
  readonly name: string;
  /** The chain of CNAME records that starts at `name`. */
  readonly aliases: readonly { readonly target: string; readonly ttlMs: number }[];
  /** The addresses of the last name in the chain. */
  readonly addresses: readonly { readonly address: string; readonly ttlMs: number }[];
  /**
   * For an SRV question, its targets. One has addresses only if they came with the answer, and it lies in
   * the service's domain. Any zone can name any other target, so its word about that one does not count.
   */
  readonly targets?: readonly Answer[];
}
