// One figure with its caption, in a grid of class `facts`.

/** Shows one captioned value, highlighted unless `isGood`. */
export function Fact({ text, value, isGood = true }: { text: string; value: string; isGood?: boolean }) {
  return (
    <div class={isGood ? 'fact' : 'fact is-bad'}>
      <span class="quiet">{text}</span>
      <b>{value}</b>
    </div>
  );
}
