// An invitation, a link or an app password, as text to copy and as a QR code.
import { useRef } from 'preact/hooks';
import { encode } from 'uqr';
import { tell } from './notices.tsx';

const ROWS = { code: 4, address: 4, link: 3, password: 2 } as const;

export function ShownSecret({ what, label, text }: { what: keyof typeof ROWS; label: string; text: string }) {
  const field = useRef<HTMLTextAreaElement>(null);
  // Behind a proxy without TLS there is no clipboard API, so the text is selected for the user to copy.
  const copy = async () => {
    field.current!.select();
    await navigator.clipboard?.writeText(text);
    tell(navigator.clipboard ? `The ${what} is copied.` : `The ${what} is marked. Press Ctrl-C to copy it.`);
  };
  const { data, size } = encode(text, { border: 2 });
  const path = data.flatMap((row, y) => row.flatMap((isDark, x) => (isDark ? [`M${x} ${y}h1v1h-1z`] : []))).join('');
  return (
    <>
      <textarea
        readOnly
        ref={field}
        rows={ROWS[what]}
        aria-label={label}
        value={text}
        onFocus={(e) => e.currentTarget.select()}
      />
      <svg class="qr" viewBox={`0 0 ${size} ${size}`} role="img" aria-label={`The ${what}, for a camera`}>
        <path d={path} />
      </svg>
      <footer>
        <button type="button" onClick={copy}>
          Copy
        </button>
      </footer>
    </>
  );
}
