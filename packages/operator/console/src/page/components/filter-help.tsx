import type { ComponentChildren } from "preact";

/** Explains the filter syntax. `children` are what only this screen adds. */
export function FilterHelp({ children }: { readonly children?: ComponentChildren }) {
  return (
    <details class="filter-help caption">
      <summary>Syntax: labels, name, address, node or agent version</summary>
      <p>
        All terms must match: a label (<code>role=web|api</code>, <code>env!=prod</code>), an
        address or prefix (<code>10.20.0.0/16</code>), or <code>state=</code>, <code>mode=</code>,{" "}
        <code>node=</code> or <code>agent=</code> with a value. A word finds part of an id, or the
        workloads on a node of that name, and <code>quarantined</code> finds those in quarantine. In
        flows and in explain, a whole id finds only that workload. <code>!</code> excludes a word or
        an address (<code>!stg</code>), and before a label key it means "has no such label" (
        <code>!role</code>).
      </p>
      {children === undefined ? null : <p>{children}</p>}
    </details>
  );
}
