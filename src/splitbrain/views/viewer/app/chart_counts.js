// Charts that count what is in view, as finely as the page zooms: messages by type, what clients got.

const WIDE = 5; // pixels of a bin
const MOST_TYPES = 7;
let kept = { key: '', value: null };

/** The value of `make`, made again only if what is in view has changed. */
const inView = (make) => {
  const key = [sb.span.from_us, sb.span.until_us, sb.width, sb.scale, sb.filter, sb.run.digest, sb.run.count].join();
  if (kept.key !== key) kept = { key, value: make() };
  return kept.value;
};

const bins = () => Math.max(1, Math.ceil(sb.room() / WIDE));
const perSecond = () => (1e6 * bins()) / (sb.span.until_us - sb.span.from_us);
const left = (bin) => sb.px(sb.gutter) + (bin * sb.room()) / bins();

// -- messages -----------------------------------------------------------------------------------

/** By type, the most frequent first: how many arrive in each bin; the rest as one; the lost. */
const load = () => {
  const [message, drop] = ['message', 'drop'].map((kind) => sb.kinds.indexOf(kind));
  const many = bins();
  const { from_us: from, until_us: until } = sb.span;
  const counts = []; // by type + 2; the first are the lost
  const { t, kind, type } = sb;
  const last = sb.lastAtMost(t, until);
  for (let i = sb.lastAtMost(t, from - 1) + 1; i <= last; i += 1) {
    if ((kind[i] !== message && kind[i] !== drop) || !sb.shown(i)) continue;
    const name = kind[i] === drop ? -2 : type[i];
    const one = (counts[name + 2] ??= { name, total: 0, bins: new Float64Array(many) });
    one.bins[Math.min(many - 1, Math.floor(((t[i] - from) / (until - from)) * many))] += 1;
    one.total += 1;
  }
  const [lost] = counts;
  const types = counts.slice(1).filter(Boolean).sort((a, b) => b.total - a.total || a.name - b.name);
  const rest = types.splice(MOST_TYPES);
  if (rest.length) types.push(rest.reduce((sum, one) => ({ name: -1, total: sum.total + one.total, bins: sum.bins.map((many, bin) => many + one.bins[bin]) })));
  const sums = new Float64Array(bins());
  for (const one of types) one.bins.forEach((many, bin) => (sums[bin] += many));
  return { types, lost, most: Math.max(...sums, ...(lost?.bins ?? [0])) };
};

const nameOf = ({ name }) => (name === -1 ? 'others' : (sb.types[name] ?? 'messages'));
const HUES = [0, 4, 2, 3, 5, 1, 7, 6]; // the node colour that matches each colour of the plots
const colorOf = ({ name }) => {
  const [colour, pattern] = sb.run.message_colours?.[sb.types[name]] ?? [];
  return colour === undefined ? sb.color('faint') : sb.faded(`node/${HUES[colour]}`, 1 / (1 + pattern));
};

sb.chart({
  title: () => 'Messages delivered',
  plain: true,
  unit: '/s',
  has: () => sb.kind.includes(sb.kinds.indexOf('message')),
  most: () => sb.roundUp(inView(load).most * perSecond()),
  legend: () => {
    const { types, lost } = inView(load);
    const found = types.map((one) => ({ text: nameOf(one), color: colorOf(one) }));
    return lost ? [...found, { text: 'dropped', color: sb.color('fail'), dash: [4, 2] }] : found;
  },
  draw: (pen, box) => {
    const { types, lost } = inView(load);
    const below = new Float64Array(bins());
    for (const one of types) {
      pen.fillStyle = colorOf(one);
      one.bins.forEach((many, bin) => {
        if (!many) return;
        const [low, high] = [below[bin], (below[bin] += many * perSecond())];
        pen.fillRect(left(bin), box.y(high), left(1) - left(0) - 0.6, box.y(low) - box.y(high));
      });
    }
    if (lost) sb.steps(pen, [...lost.bins].map((many, bin) => [sb.us(left(bin)), many * perSecond()]), box, { color: sb.color('fail'), dash: [4, 2] });
  },
});

// -- clients ------------------------------------------------------------------------------------

const hasClients = () => sb.run.history.length > 0;
const ENDS = ['ok', 'fail', 'info'];

const goodput = () => {
  const found = Object.fromEntries(ENDS.map((kind) => [kind, new Float64Array(coarse())]));
  for (const { outcome, until_us: us } of sb.run.history) {
    if (outcome === null || us < sb.span.from_us || us > sb.span.until_us) continue;
    found[outcome][Math.min(coarse() - 1, Math.floor(((us - sb.span.from_us) / (sb.span.until_us - sb.span.from_us)) * coarse()))] += 1;
  }
  return found;
};

const coarse = () => Math.max(1, Math.ceil(sb.room() / 12));
const rate = () => (1e6 * coarse()) / (sb.span.until_us - sb.span.from_us);

sb.chart({
  title: () => 'Operations completed',
  plain: true,
  unit: '/s',
  has: hasClients,
  most: () => sb.roundUp(Math.max(...ENDS.flatMap((kind) => [...goodput()[kind]])) * rate()),
  legend: () => ENDS.filter((kind) => sb.run.history.some((one) => one.outcome === kind)).map((kind, at) => ({ text: kind, color: sb.color(kind), dash: [[], [6, 3], [2, 2]][at] })),
  draw: (pen, box) => {
    const found = goodput();
    ENDS.forEach((kind, at) => {
      if (!found[kind].some(Boolean)) return;
      const size = (sb.span.until_us - sb.span.from_us) / coarse();
      const points = [...found[kind]].map((many, bin) => [sb.span.from_us + bin * size, many * rate()]);
      sb.steps(pen, [...points, [sb.span.until_us, points.at(-1)[1]]], box, { color: sb.color(kind), dash: [[], [6, 3], [2, 2]][at] });
    });
  },
});

/** Latencies on a scale in which ten times as long is as far everywhere, from 0.1 ms. */
const LEAST_US = 100;
const decades = (us) => Math.log10(Math.max(us, LEAST_US) / LEAST_US);
const slowest = () => sb.run.history.reduce((most, one) => Math.max(most, (one.until_us ?? 0) - one.from_us), 1000);

sb.chart({
  title: () => 'Operation latency',
  has: hasClients,
  scale: () => Array.from({ length: Math.ceil(decades(slowest())) + 1 }, (_, at) => [at, sb.duration(LEAST_US * 10 ** at)]),
  most: () => Math.ceil(decades(slowest())),
  draw: (pen, box) => {
    const drawn = new Set();
    const size = sb.px(3);
    for (const { outcome, from_us: from, until_us: until } of sb.run.history) {
      if (outcome === null || until < sb.span.from_us || until > sb.span.until_us) continue;
      const [x, y] = [Math.round(sb.x(until)), Math.round(box.y(decades(until - from)))];
      if (drawn.has(x * 1e4 + y)) continue;
      drawn.add(x * 1e4 + y);
      pen.fillStyle = sb.color(outcome);
      if (outcome === 'ok') pen.fillRect(x - size / 2, y - size / 2, size, size);
      else for (const way of [-1, 1]) sb.stroke(pen, [[x - 3, y - 3 * way], [x + 3, y + 3 * way]], sb.color(outcome), 1.6);
    }
  },
});
