// Draws the icons at any size. Each state has its own shape, so that none depends on colour, and its own background,
// so that it shows on light and dark panels.
import type { IconShape } from './messages.ts';

/** Whether a point is inside, on a grid of 32 by 32. */
type Region = (x: number, y: number) => boolean;
type Point = readonly [x: number, y: number];
type Colour = readonly [red: number, green: number, blue: number];

const GRID = 32;
/** Samples along each side of a pixel, for anti-aliasing. */
const SAMPLES = 4;
const WHITE: Colour = [255, 255, 255];
const BLUE: Colour = [49, 87, 213];
const GREY: Colour = [107, 114, 128];

const fromCentre = (x: number, y: number): number => Math.hypot(x - 16, y - 16);
const disc: Region = (x, y) => fromCentre(x, y) < 15;
const ring: Region = (x, y) => Math.abs(fromCentre(x, y) - 8.5) < 1.5;
const tile = square([16, 16], 15, 7);
const octagon: Region = (x, y) => tile(x, y) && Math.abs(x - 16) + Math.abs(y - 16) < 21;
const triangle: Region = (x, y) => y < 30 && Math.abs(x - 16) < y * 0.53;
const arrow: Region = (x, y) => (y < 14 && ring(x, y)) || (y < 15 && x < 26.5 && x + y > 33);

const DRAWINGS: Readonly<Record<IconShape, { back: Region; colour: Colour; strokes: Region[]; ink?: Colour }>> = {
  check: { back: tile, colour: BLUE, strokes: [line([9, 17], [14, 22]), line([14, 22], [23, 11])] },
  arrows: { back: disc, colour: BLUE, strokes: [arrow, (x, y) => arrow(GRID - x, GRID - y)] },
  pause: { back: tile, colour: GREY, strokes: [line([12, 10], [12, 22]), line([20, 10], [20, 22])] },
  slash: { back: disc, colour: GREY, strokes: [ring, line([11, 21], [21, 11], 1.5)] },
  warning: {
    back: triangle,
    colour: [245, 170, 20],
    strokes: [line([16, 12], [16, 19]), square([16, 25], 2, 2)],
    ink: [0, 0, 0],
  },
  cross: { back: octagon, colour: [210, 45, 45], strokes: [line([11, 11], [21, 21]), line([11, 21], [21, 11])] },
  logo: { back: tile, colour: BLUE, strokes: [11, 21].flatMap((x) => [11, 21].map((y) => square([x, y], 4, 2))) },
};

/**
 * Renders an icon.
 * @returns the rows from the top, with the bytes alpha, red, green and blue for each pixel, not premultiplied.
 */
export function drawArgb(shape: IconShape, size: number): Buffer {
  const { back, colour, strokes, ink = WHITE } = DRAWINGS[shape];
  const pixels = Buffer.alloc(size * size * 4);
  const onGrid = (pixel: number, sample: number): number => ((pixel + (sample + 0.5) / SAMPLES) * GRID) / size;
  for (let at = 0; at < size * size; at++) {
    let covered = 0;
    let inked = 0;
    for (let sample = 0; sample < SAMPLES ** 2; sample++) {
      const x = onGrid(at % size, sample % SAMPLES);
      const y = onGrid(Math.floor(at / size), Math.floor(sample / SAMPLES));
      if (!back(x, y)) continue;
      covered++;
      if (strokes.some((stroke) => stroke(x, y))) inked++;
    }
    if (covered === 0) continue;
    const mixed = colour.map((value, channel) => value + ((ink[channel]! - value) * inked) / covered);
    pixels.set([(255 * covered) / SAMPLES ** 2, ...mixed], at * 4);
  }
  return pixels;
}

function square([centreX, centreY]: Point, halfSide: number, cornerRadius: number): Region {
  const beyond = (offset: number): number => Math.max(0, Math.abs(offset) - halfSide + cornerRadius);
  return (x, y) => Math.hypot(beyond(x - centreX), beyond(y - centreY)) < cornerRadius;
}

function line([fromX, fromY]: Point, [toX, toY]: Point, halfWidth = 2): Region {
  const dx = toX - fromX;
  const dy = toY - fromY;
  return (x, y) => {
    const along = Math.min(1, Math.max(0, ((x - fromX) * dx + (y - fromY) * dy) / (dx * dx + dy * dy)));
    return Math.hypot(x - fromX - along * dx, y - fromY - along * dy) < halfWidth;
  };
}
