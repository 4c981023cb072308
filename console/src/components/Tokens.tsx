// Text in the colours of its syntax.
export interface Token {
  kind?: "key" | "string" | "literal";
  text: string;
}

export function Tokens({ tokens }: { tokens: Iterable<Token> }) {
  return (
    <>
      {Array.from(tokens, ({ kind, text }) =>
        kind ? <span class={`json-${kind}`}>{text}</span> : text,
      )}
    </>
  );
}
