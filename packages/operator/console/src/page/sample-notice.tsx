import { useQuery } from "./client.ts";

/** One line above every screen that says what is not real in the example. */
export function SampleNotice() {
  const isExample = useQuery("example", {}).answer === true;
  const isSample = useQuery("sample", {}).answer === true;
  if (!isExample && !isSample) return null;
  return (
    <div class="sample-notice">
      {isExample ? (
        <section aria-label="Not enforcing">
          <strong>Not enforcing.</strong> The example's agents only write their rules to files.
        </section>
      ) : null}
      {isSample ? (
        <section aria-label="Sample data">
          <strong>Sample data.</strong> The flows on these screens were made up for the example, not
          observed. Even those of past days get their verdicts from the current rules.
        </section>
      ) : null}
    </div>
  );
}
