import { useQuery } from "./client.ts";

/** A banner above every screen while the recorded flows include the example's sample traffic. */
export function SampleNotice() {
  const { answer } = useQuery("sample", {});
  if (answer !== true) return null;
  return (
    <section class="sample-notice" aria-label="Sample data">
      <strong>Sample data.</strong> The flows on these screens were made up for the example, not
      observed.
    </section>
  );
}
