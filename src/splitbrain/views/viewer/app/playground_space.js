// The free space in the picture, from which each mark takes its place in turn.
// A shape is a box {x, y, width, height} around its centre, grown by a `margin`.

const LINE_STEP = 10;
const LINE_MARGIN = 6; // more than half a step, so that nothing slips between two points
const MEASURED_PX = 100;
const pen = document.createElement('canvas').getContext('2d');
const widths = new Map(); // every frame measures hundreds of texts, nearly all of them again

/** Returns the width of a text in em. The font is the reader's system font, so it cannot be estimated. */
const textWidth = (text, weight = 700) => {
  const key = `${weight} ${text}`;
  if (!widths.has(key)) {
    pen.font = `${weight} ${MEASURED_PX}px ${getComputedStyle(document.body).fontFamily}`;
    widths.set(key, pen.measureText(text).width / MEASURED_PX);
  }
  return widths.get(key);
};

const disc = ([x, y], margin) => ({ x, y, width: 0, height: 0, margin });

const sampled = new Map(); // the same lines are drawn in frame after frame

/** Returns discs that cover a path element. */
const along = (line) => {
  const key = line.getAttribute('d');
  if (!sampled.has(key)) {
    const points = Array.from({ length: line.getTotalLength() / LINE_STEP + 2 }, (_, at) => line.getPointAtLength(at * LINE_STEP));
    sampled.set(key, points.map(({ x, y }) => disc([x, y], LINE_MARGIN)));
  }
  return sampled.get(key);
};

const touches = (a, b) => {
  const dx = Math.max(0, Math.abs(a.x - b.x) - (a.width + b.width) / 2);
  const dy = Math.max(0, Math.abs(a.y - b.y) - (a.height + b.height) / 2);
  return dx * dx + dy * dy <= ((a.margin ?? 1) + (b.margin ?? 1)) ** 2;
};
const isClear = (shape, others) => !others.some((other) => touches(shape, other));

/** Keeps track of the shapes that are `taken` in a view box. */
const freeSpace = (viewBox, taken) => {
  const [left, top, width, height] = viewBox.split(' ').map(Number);
  const within = (at, size, from, length) => Math.max(from + size / 2 + 2, Math.min(from + length - size / 2 - 2, at));
  const inside = (box) => ({ ...box, x: within(box.x, box.width, left, width), y: within(box.y, box.height, top, height) });
  const take = (box) => box && taken.push(box) && box;
  return {
    taken,
    inside,
    take,
    contains: ({ x, y, margin }) => Math.min(x - left, left + width - x, y - top, top + height - y) >= margin,
    /** Takes the first of the boxes that touches nothing, nor any shape to `avoid`, and returns it. */
    find: (boxes, avoid = []) => take(boxes.map(inside).find((box) => isClear(box, taken) && isClear(box, avoid))),
  };
};

sb.playground.space = { textWidth, disc, along, isClear, freeSpace };
