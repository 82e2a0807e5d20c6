/** A message that the CLI prints too. What it puts in backticks is shown as code. */
export function Prose({ text }: { readonly text: string }) {
  return (
    <>
      {text
        .split(/`([^`]+)`/)
        .map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}
    </>
  );
}
