// Compresses the diagram's idle time, where messages would otherwise be vertical lines. Time stays to
// scale while a message is in flight, so equal latencies have equal slopes.

const d = sb.diagram;
const READABLE = 0.01; // the median latency as a part of the span: not in pixels, so that a class's screens agree
const MIN_GAIN = 2; // how much wider it must get to be worth an uneven axis
const LINEAR = { us: null, at: null, gaps: [] };
let axis = LINEAR; // `us` and `at` (0 to 1) are the corners of the mapping; gaps: [[from µs, until µs]]
let key = '';
sb.on('load', () => {
  key = '';
});

/** Returns [sent µs, arrived µs] of the messages in view, in the order in which they were sent. */
const flights = () => {
  const ends = sb.underWay(d.until - 1, 400);
  for (let i = d.from; i < d.until; i += 1) if (['message', 'drop'].includes(sb.kinds[sb.kind[i]]) && sb.cause[i] >= 0) ends.push(i);
  const shown = ends.filter((i) => sb.shown(i) && sb.isSeen(sb.src[i]) && sb.isSeen(sb.node[i]));
  return shown.map((i) => [sb.t[sb.cause[i]], sb.t[i]]).sort(([a], [b]) => a - b);
};

const compress = () => {
  const { from_us: from, until_us: until } = sb.span;
  const all = flights();
  const latencies = all.map(([sent, arrived]) => arrived - sent).filter(Boolean).sort((a, b) => a - b);
  const median = latencies[latencies.length >> 1];
  if (!median || median >= READABLE * (until - from)) return LINEAR;
  const margin = median / 5;
  const gaps = [];
  let idle = from; // since when
  for (const [sent, arrived] of [...all, [until + margin, until]]) {
    if (sent - margin - idle > 3 * median) gaps.push([idle, sent - margin]);
    // A held message would keep the axis open for as long as it is held.
    idle = Math.max(idle, Math.min(arrived, sent + 4 * median) + margin);
  }
  const us = [from, ...gaps.flat(), until];
  const at = [0];
  for (let place = 1; place < us.length; place += 1) {
    const length = us[place] - us[place - 1];
    at.push(at.at(-1) + (place % 2 ? length : 0.4 * median * Math.log(length / median)));
  }
  return at.at(-1) * MIN_GAIN > until - from ? LINEAR : { us, at: at.map((one) => one / at.at(-1)), gaps };
};

/** Chooses the axis for the events in view. */
d.measureIdle = () => {
  const applies = d.compress && !d.causal && !d.isDense();
  const wanted = [applies, sb.span.from_us, sb.span.until_us, sb.filter, sb.seen().nodes].join();
  if (key !== wanted) axis = applies ? compress() : LINEAR;
  key = wanted;
  d.gaps = axis.gaps;
};

/** Maps a value from one list of corners to the other; beyond their ends, at the average slope. */
const interpolate = (value, from, to) => {
  const place = sb.lastAtMost(from, value);
  const [a, b] = place < 0 || place === from.length - 1 ? [0, from.length - 1] : [place, place + 1];
  return to[a] + ((value - from[a]) / (from[b] - from[a])) * (to[b] - to[a]);
};

/** The position of a moment on the diagram's time axis, and the moment at a position. */
d.timeX = (us) => (axis.us ? d.left + interpolate(us, axis.us, axis.at) * sb.room() : sb.x(us));
d.timeAt = (x) => (axis.us ? interpolate((x - d.left) / sb.room(), axis.at, axis.us) : sb.us(x));

let anchor = {}; // {x, us, span} after the latest zoom, so that errors do not add up while the pointer rests

/** Zooms around a position. Each span has its own axis, so bisection finds one that keeps the moment there. */
d.zoomAt = (factor, x) => {
  const us = anchor.x === x && anchor.span === sb.span ? anchor.us : d.us(x);
  sb.zoom(factor, us);
  d.measure();
  const size = sb.span.until_us - sb.span.from_us;
  let [early, late] = [us - size, us]; // bounds on the span's start
  for (let tries = 0; tries < 16 && !d.causal && Math.abs(d.timeX(us) - x) > 1; tries += 1) {
    const from = (early + late) / 2;
    sb.setSpan(from, from + size);
    d.measure();
    if (d.timeX(us) > x) early = from;
    else late = from;
  }
  anchor = { x, us, span: sb.span };
};

/** Marks each compressed period with a zigzag over a tint, and labels the times at which they end. */
d.drawIdle = () => {
  const { pen } = d;
  const [y, tooth] = [sb.px(20.5), sb.px(3)];
  let free = d.left / 2;
  d.signs.add('zigzag: idle time, compressed');
  for (const gap of axis.gaps) {
    const [from, until] = gap.map(d.timeX);
    pen.fillStyle = sb.faded('faint', 0.24);
    pen.fillRect(from, y, until - from, d.height);
    const teeth = Math.max(2, Math.round((until - from) / tooth));
    const zigzag = Array.from({ length: teeth + 1 }, (_, at) => [from + (at * (until - from)) / teeth, y + (at % 2 ? -0.7 : 0.7) * tooth]);
    sb.stroke(pen, zigzag, sb.color('muted'), sb.px(1));
  }
  const step = Math.min(1e5, (sb.span.until_us - sb.span.from_us) / 100);
  for (const us of [sb.span.from_us, ...axis.gaps.map(([, until]) => until)]) {
    const [text, x] = [sb.tick(us, step), d.timeX(us)];
    pen.font = sb.font(12);
    const half = pen.measureText(text).width / 2;
    const middle = Math.min(x, d.width - half - 2);
    if (middle - half < free) continue;
    sb.stroke(pen, [[x, sb.px(17)], [x, d.height]], sb.color('faint'));
    sb.write(pen, text, middle, sb.px(15), { color: 'muted', align: 'center' });
    free = middle + half + sb.px(18);
  }
};
