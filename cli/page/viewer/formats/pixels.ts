// The largest picture that the viewer lets a browser decode.

/** Phones take photos of up to 200 megapixels. */
export const PIXELS_MAX = 210_000_000;

/** Reports whether a picture has more pixels than the viewer lets a browser decode. */
export function isTooLarge({ naturalWidth, naturalHeight }: { naturalWidth: number; naturalHeight: number }): boolean {
  return naturalWidth * naturalHeight > PIXELS_MAX;
}
