// What the playground's views are built from: facts of the run, a grid of cells, and a chart.
// A tone is the name of a colour.

const { el } = sb;
const { nodes } = sb.playground;
const OBSERVES = 4; // the mark of an event that emits an observation
const MAX_ROW_NAME = 9;
const CURVE_LABEL_HEIGHT = 16;

/** Returns a function that computes its value once for each loaded run. */
const perRun = (compute) => {
  let [run, value] = [null, null];
  return () => {
    if (run !== sb.run) [run, value] = [sb.run, compute()];
    return value;
  };
};

const kindOf = (event) => sb.kinds[sb.kind[event]];
const classOf = (event) => sb.types[sb.type[event]];

/** Returns the message or timer of an inner process without its envelope. */
const unwrap = (value) => (value?.$ === 'Inner' ? unwrap(value.value) : value);

/** Returns a node's next timer among the given classes. */
const nextTimer = (name, classes) => sb.timers(name, sb.cursor).find(({ timer }) => classes.has(unwrap(timer)?.$));

/** The classes of the timers at which a node sends messages. */
const sendingTimers = perRun(() => {
  const found = new Set();
  sb.cause.forEach((cause, event) => sb.src[event] >= 0 && kindOf(cause) === 'timer' && found.add(classOf(cause)));
  return found;
});

const observesAnything = () => sb.marks.some((marks, event) => marks & OBSERVES && sb.parse(event).effects?.some(({ observe }) => observe && observe.$ !== 'Output'));

/**
 * Returns whether the run has no observations to tell its family by, and names one of these checks.
 * A run with other observations may report under its own names, and a view would then deny what happened.
 */
const isQuietRunOf = (...names) => [sb.playground.setting('checks') ?? []].flat().some((check) => (
  (typeof check === 'string' ? [check] : Object.keys(check)).some((name) => names.includes(name))
)) && !observesAnything();

/** Returns the nodes of the same kinds as those named, or all if none is. This leaves out a kind that is only a client. */
const ofKinds = (names) => {
  const counts = sb.playground.setting('nodes');
  if (!names.length || typeof counts !== 'object' || Array.isArray(counts)) return nodes();
  const kinds = Object.entries(counts).flatMap(([kind, count]) => Array(count.length ?? count).fill(kind));
  const kindAt = (name) => kinds[sb.run.header.nodes.indexOf(name.replace(/\.twin$/, ''))];
  const named = new Set(names.map(kindAt));
  return nodes().filter((name) => named.has(kindAt(name)));
};

/** Shortens a node's name in the middle, because names tend to differ at the end. */
const shortName = (name, limit) => (name.length > limit ? `${name.slice(0, limit - 3)}…${name.slice(-2)}` : name);

/** Returns the fields of a node, or those on its disk while it is down. */
const fields = (name, event = sb.cursor) => sb.state(name, event) ?? sb.stored(name, event) ?? {};

const tone = (number) => `text/${[0, 2, 3, 4, 1, 6][number % 6]}`;

const headWidth = () => `${Math.max(3.4, 0.75 * Math.min(MAX_ROW_NAME, Math.max(...nodes().map((name) => name.length))))}em`;

/** Draws rows of [node, cells, remark] that shrink to fit the panel. `widths` are CSS grid tracks; a `compact` cell has a number or a mark. */
const grid = (heads, rows, { widths = heads.map(() => 'minmax(0, 1fr)'), compact = false } = {}) => el(
  'div', { class: compact ? 'cells compact' : 'cells', role: 'table', style: { '--columns': [headWidth(), ...widths].join(' '), '--rows': rows.length } },
  el('div', { role: 'row' }, el('span', { role: 'cell' }), heads.map((head) => el('span', { role: 'columnheader' }, head))),
  rows.map(([name, cells, remark]) => el(
    'div', { role: 'row', data: { key: name } },
    el('div', { role: 'rowheader' }, el('div', {}, shortName(name, MAX_ROW_NAME), el('small', {}, remark))), cells.map((one) => el('div', { role: 'cell' }, one)),
  )),
);

/** Returns a line of a cell. The style sheet shrinks it to fit, by its width in em. */
const cellLine = (tag, content) => {
  const isBold = tag === 'b' || content instanceof Element;
  const ems = sb.playground.space.textWidth(content?.textContent ?? content ?? '', isBold ? 700 : 400);
  return el(tag, { style: { '--ems': ems || 1 } }, content);
};

/** Draws a cell with a line `main`, and `detail` as one smaller line or a list of them. */
const cell = (look, color, main, detail, { style, ...more } = {}) => el(
  'div', { class: `cell ${look}`, style: { color: sb.color(color), ...style }, ...more }, cellLine('b', main), [detail].flat().map((line) => cellLine('small', line)),
);

/** Draws curves over a sliding window of time, on bands for the faults. `curves(from, span)` gives [label, tone, points]. */
const chart = ({ maxSpan, ticks, threshold, curves }) => {
  const span = Math.min(maxSpan, sb.readTime(String(sb.playground.setting('duration'))) || maxSpan);
  const from = Math.max(0, sb.now - span);
  const x = (us) => 36 + (450 * (Math.max(from, Math.min(us ?? Infinity, sb.now)) - from)) / span;
  const y = (value) => 235 - 190 * Math.min(1, value / ticks.at(-1));
  const tick = (value) => `${threshold && value === ticks.at(-1) ? '≥' : ''}${+value.toFixed(1)}`; // φ has no upper bound
  const bands = [
    ...nodes().flatMap((name) => sb.lapses(name).map(([kind, start, end]) => [`${name} ${kind === 'crash' ? 'crashed' : 'paused'}`, start, end])),
    ...sb.run.faults.filter(({ cut }) => cut.length).map((fault) => ['partition', fault.from_us, fault.until_us]),
  ].filter(([, start, end]) => x(start) < x(end)).sort((a, b) => a[1] - b[1]);
  const times = Array.from({ length: 4 }, (_, at) => (Math.ceil((4 * from) / span) + at) * (span / 4));
  let free = y(0) - CURVE_LABEL_HEIGHT / 2; // the curves' labels are stacked upwards, and stay within the plot's height
  const labelled = curves(from, span).filter(([, , points]) => points.length).sort((a, b) => a[2].at(-1)[1] - b[2].at(-1)[1]);
  return el(
    'svg', { class: 'chart', viewBox: `0 0 530 ${threshold ? 280 : 260}`, role: 'img', 'aria-label': 'Chart' },
    el('g', { class: 'bands' }, bands.map(([, start, end]) => el('rect', { x: x(start), y: 45, width: x(end) - x(start), height: 190 }))),
    bands.slice(-2).reverse().map(([text, start], at) => el('text', { class: 'band', x: Math.min(385, x(start)), y: 38 - 19 * at }, text)),
    ticks.map((value) => [el('path', { class: 'grid', d: `M36,${y(value)}h450` }), el('text', { x: 33, y: y(value) + 5, 'text-anchor': 'end' }, tick(value))]),
    times.map((us) => el('text', { x: 36 + (450 * (us - from)) / span, y: 256, 'text-anchor': 'middle' }, `${+(us / 1e6).toFixed(3)} s`)),
    // Curves cross every part of the threshold's line, so it is named in a key below the axis.
    threshold && el('g', { class: 'threshold' }, el('path', { d: `M36,${y(threshold)}h450M36,270h31` }), el('text', { x: 74, y: 275 }, `threshold ${threshold}`)),
    labelled.map(([label, color, points], at) => {
      const highest = y(Infinity) + CURVE_LABEL_HEIGHT * (labelled.length - at - 0.5); // leaves room for the labels above it
      const middle = Math.max(highest, Math.min(free, y(points.at(-1)[1])));
      free = middle - CURVE_LABEL_HEIGHT;
      const line = el('polyline', { points: points.map(([us, value]) => [x(us), y(value)]).join(' ') });
      return el('g', { class: 'curve', style: { color: sb.color(color) } }, line, el('text', { x: x(sb.now) + 7, y: middle + 5 }, shortName(label, 5)));
    }),
  );
};

/** Returns whether a served scenario accepts the operation at its nodes. */
const accepts = (operation) => Boolean(sb.extra?.live?.offers.operations[operation]);

sb.viewParts = { perRun, kindOf, classOf, unwrap, nextTimer, sendingTimers, isQuietRunOf, ofKinds, shortName, fields, tone, grid, cell, chart, accepts };
sb.views = {};
