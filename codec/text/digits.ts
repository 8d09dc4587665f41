// Reads the digits of any keyboard.

const DIGIT = /\p{Nd}/u;

/** Replaces the decimal digits of every script, such as Arabic or Persian, with those of ASCII. */
export function withAsciiDigits(text: string): string {
  return text.replaceAll(/\p{Nd}/gu, (digit) => {
    // Unicode encodes each set of digits in order from 0 to 9. Some sets are adjacent.
    const codePoint = digit.codePointAt(0)!;
    let zero = codePoint;
    while (DIGIT.test(String.fromCodePoint(zero - 1))) zero--;
    return String((codePoint - zero) % 10);
  });
}
