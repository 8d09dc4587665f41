// Photos for the README's team: mountains, a forest and a lake, computed from a seed, so that no picture has to be
// checked in or licensed.
import type { Vips } from '../harness/pictures.ts';

type Colour = readonly [number, number, number];
type Light = Record<'zenith' | 'horizon' | 'cloud' | 'rock' | 'forest', Colour>;

const WIDTH = 560;
const HEIGHT = 420;
/** Enlarging is cheaper than computing every pixel of a camera's picture. */
const ENLARGEMENT = 4;
const RIDGE_COUNT = 5;
const LIGHTS: readonly Light[] = [
  {
    zenith: [38, 98, 186],
    horizon: [188, 218, 240],
    cloud: [255, 255, 255],
    rock: [122, 120, 124],
    forest: [44, 82, 38],
  },
  {
    zenith: [52, 66, 128],
    horizon: [255, 178, 104],
    cloud: [252, 156, 128],
    rock: [112, 72, 84],
    forest: [30, 26, 34],
  },
  {
    zenith: [128, 150, 170],
    horizon: [222, 228, 228],
    cloud: [240, 242, 244],
    rock: [96, 108, 112],
    forest: [28, 58, 52],
  },
  {
    zenith: [54, 122, 196],
    horizon: [226, 226, 214],
    cloud: [255, 250, 240],
    rock: [146, 128, 108],
    forest: [138, 88, 26],
  },
  {
    zenith: [84, 112, 176],
    horizon: [250, 206, 200],
    cloud: [255, 222, 214],
    rock: [132, 116, 146],
    forest: [34, 48, 62],
  },
];

const clamp = (value: number) => Math.min(1, Math.max(0, value));
const lerp = (a: number, b: number, share: number) => a + (b - a) * share;
const shade = ([r, g, b]: Colour, factor: number): Colour => [r * factor, g * factor, b * factor];

function mix(a: Colour, b: Colour, share: number): Colour {
  const t = clamp(share);
  return [lerp(a[0], b[0], t), lerp(a[1], b[1], t), lerp(a[2], b[2], t)];
}

/** From 0 to 1. */
function hash(x: number, y: number): number {
  const first = Math.imul(x, 374_761_393) + Math.imul(y, 668_265_263);
  const second = Math.imul(first ^ (first >>> 13), 1_274_126_177);
  return ((second ^ (second >>> 16)) >>> 0) / 2 ** 32;
}

/** Value noise, from 0 to 1. */
function noise(x: number, y: number): number {
  const i = Math.floor(x);
  const j = Math.floor(y);
  const u = (x - i) ** 2 * (3 - 2 * (x - i));
  const v = (y - j) ** 2 * (3 - 2 * (y - j));
  return lerp(lerp(hash(i, j), hash(i + 1, j), u), lerp(hash(i, j + 1), hash(i + 1, j + 1), u), v);
}

/** Six octaves. `isRidged` folds each one, which turns hills into crests. */
function fractal(x: number, y: number, isRidged = false): number {
  let sum = 0;
  for (let scale = 1; scale < 64; scale *= 2) {
    const value = noise(x * scale + scale, y * scale);
    sum += (isRidged ? 1 - Math.abs(2 * value - 1) : value) / (2 * scale);
  }
  return sum;
}

/** @returns the colour above the water at a column and a height from 0 (top) to 1. */
function sceneryOf(seed: number, shore: number): (column: number, y: number) => Colour {
  const { zenith, horizon, cloud, rock, forest } = LIGHTS[seed % LIGHTS.length]!;
  const relief = 0.35 + 0.35 * hash(seed, 2);
  // The farthest ridge is first. The two nearest are wooded.
  const ridges = Array.from({ length: RIDGE_COUNT }, (_, at) => {
    const nearness = at / (RIDGE_COUNT - 1);
    const isWooded = at >= RIDGE_COUNT - 2;
    const tops = Array.from({ length: WIDTH }, (_, column) => {
      const outline = fractal((column / HEIGHT) * 1.7, seed * 31 + at * 7, !isWooded);
      const trees = isWooded ? noise(column / (at - 1.5), at) * 0.03 * nearness : 0;
      return shore - relief * (1 - 0.72 * nearness) * (outline * 1.2 - 0.1) - trees;
    });
    return { nearness, isWooded, tops };
  });
  return (column, y) => {
    const x = column / HEIGHT + seed * 17;
    const ridge = ridges.findLast(({ tops }) => y > tops[column]!);
    if (!ridge) {
      const distance = 1 / (shore + 0.25 - y);
      const cover = fractal((column / HEIGHT - 0.6) * distance * 1.6 + seed * 9, distance * 3.5);
      return mix(mix(zenith, horizon, y / (shore - 0.15)), cloud, (cover - 0.42 - 0.12 * hash(seed, 3)) * 4.5);
    }
    const { nearness, isWooded, tops } = ridge;
    const heightAt = (dx: number) => fractal((x + dx) * 7 + nearness * 40 + noise(x * 6, y * 6), y * 5, true);
    const height = heightAt(0);
    const sun = clamp(0.5 + (height - heightAt(0.006)) * 8);
    const ground = isWooded
      ? shade(forest, (0.5 + 0.4 * sun) * (0.6 + 1.1 * noise(x * 170, y * 90)))
      : shade(mix(rock, cloud, (shore - y - 0.42 + height * 0.25) * 25), 0.55 + 0.5 * sun);
    const haze = (1 - nearness) * (0.4 + (y - tops[column]!) * 1.6);
    return mix(ground, mix(horizon, zenith, 0.25), haze);
  };
}

export function landscapeJpeg(vips: typeof Vips, seed: number): Uint8Array {
  const shore = hash(seed, 1) < 0.7 ? 0.58 + 0.2 * hash(seed, 4) : 1;
  const sceneryAt = sceneryOf(seed, shore);
  const pixels = new Uint8ClampedArray(WIDTH * HEIGHT * 3);
  for (let row = 0; row < HEIGHT; row++) {
    for (let column = 0; column < WIDTH; column++) {
      const y = row / HEIGHT;
      const ripple = (noise(column / 30, row / 1.3) - 0.5) * (y - shore) * 0.25;
      const colour =
        y < shore ? sceneryAt(column, y) : mix(sceneryAt(column, 2 * shore - y + ripple), [14, 44, 58], 0.3);
      pixels.set(shade(colour, 0.98 + 0.04 * hash(column, row)), (row * WIDTH + column) * 3);
    }
  }
  using small = vips.Image.newFromMemory(new Uint8Array(pixels.buffer), WIDTH, HEIGHT, 3, 'uchar');
  using large = small.resize(ENLARGEMENT, { kernel: 'linear' });
  return large.jpegsaveBuffer({ Q: 98 });
}
