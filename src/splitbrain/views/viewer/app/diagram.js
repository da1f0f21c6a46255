// The space-time diagram: a lane for each node, time to the right, messages from lane to lane.
// This file: where things are. bands.js draws what lasts, arrows.js what happens, order.js clocks.

const d = { causal: false, cone: false, order: false, compress: true, canvas: null, pen: null, from: 0, until: 0, drawn: [] };
sb.diagram = d;

const LANE = { lesson: 13, least: 17, most: 200 };
let scroller = null;
let names = null;
let columns = null; // of the causal axis: by event, how many shown ones come before it
const bar = sb.el('div', { class: 'tools' });
const legend = sb.legend();

const mount = (element) => {
  d.canvas = sb.el('canvas', { class: 'diagram', tabindex: 0, role: 'img', 'aria-label': 'Space-time diagram; the Events panel has the same information as text' });
  d.pen = d.canvas.getContext('2d');
  names = sb.el('div', { class: 'names' });
  scroller = sb.el('div', { class: 'lanes', onscroll: sb.draw }, d.canvas, names);
  element.append(scroller, legend.line);
  new ResizeObserver(() => scroller.clientHeight && draw()).observe(scroller); // at once: else it is seen stretched
  d.listen(d.canvas);
};

// -- places -------------------------------------------------------------------------------------

/** Makes ready for drawing: sizes, and the events in view. */
const measure = () => {
  const ratio = devicePixelRatio || 1;
  d.width = scroller.clientWidth;
  d.height = scroller.clientHeight;
  if (d.canvas.width !== Math.round(d.width * ratio) || d.canvas.height !== Math.round(d.height * ratio)) {
    d.canvas.width = Math.round(d.width * ratio);
    d.canvas.height = Math.round(d.height * ratio);
  }
  d.pen.setTransform(ratio, 0, 0, ratio, 0, 0);
  d.pen.clearRect(0, 0, d.width, d.height);
  d.top = sb.px(24) + d.faultRows() * sb.px(17) + sb.px(8);
  const many = Math.max(1, sb.seen().nodes.length);
  d.lane = Math.max(sb.px(sb.isLesson() && many <= 8 ? LANE.lesson : LANE.least), Math.min(sb.px(LANE.most), (d.height - d.top - sb.px(6)) / many));
  names.style.setProperty('height', `${d.top + many * d.lane}px`);
  d.left = sb.px(sb.gutter);
  d.from = sb.lastAtMost(sb.t, sb.span.from_us - 1) + 1;
  d.until = sb.lastAtMost(sb.t, sb.span.until_us) + 1;
  d.many = rank(d.until) - rank(d.from); // of the events in view, those that pass the filter
  d.column = d.causal ? sb.room() / Math.max(1, d.many) : 0;
  d.measureIdle();
  d.end = Math.min(d.width - 12, sb.covered() === Infinity ? Infinity : d.at(sb.covered()) - 2); // of what may be written
  d.labels = sb.labels(d.pen, [d.left, d.top, d.end, d.height]);
  d.signs = new Set(); // that need a word
  d.texts = []; // {key, text, places, look, first}: to be written when all is drawn; `first` ones matter most
  d.states = []; // {node, words, x, y}: the labels of the lanes' bands
  d.lines = []; // [name, from, to] of the messages that are named
};

d.measure = measure;

const rank = (i) => (columns ? columns[Math.min(i, columns.length - 1)] : i);

const ranked = (place) => (columns ? sb.lastAtMost(columns, place) : place);

const count = () => {
  columns = null;
  if (!sb.filter) return;
  columns = new Uint32Array(sb.run.count + 1);
  for (let i = 0; i < sb.run.count; i += 1) columns[i + 1] = columns[i] + (sb.shown(i) ? 1 : 0);
};
sb.on('load', count);

let fitted = ''; // the filter for which there is room
sb.on('filter', () => {
  count();
  if (d.causal && sb.filter !== fitted) fit();
  fitted = sb.filter;
});

/** Where an event is across. */
d.x = (i) => (d.causal ? d.left + (rank(i) - rank(d.from) + 0.5) * d.column : d.timeX(sb.t[i]));

/** Where a moment is across. */
d.at = (us) => {
  if (!d.causal) return d.timeX(us);
  return d.left + (rank(sb.lastAtMost(sb.t, us) + 1) - rank(d.from)) * d.column;
};

/** The moment at a place. */
d.us = (x) => {
  if (!d.causal) return d.timeAt(x);
  return sb.t[Math.max(0, Math.min(sb.run.count - 1, d.eventAt(x)))] ?? 0;
};

/** On the causal axis: the event whose column is at a place. */
d.eventAt = (x) => {
  const column = Math.floor((x - d.left) / d.column) + rank(d.from);
  return ranked(column);
};

/** The middle of a node's lane; far away if it has none. */
d.y = (node) => (sb.seen().row[node] < 0 ? FAR : d.top + (sb.seen().row[node] + 0.5) * d.lane - scroller.scrollTop);

const FAR = -1e5;

/** The node whose lane is at a height. */
d.nodeAt = (y) => {
  const row = Math.floor((y + scroller.scrollTop - d.top) / d.lane);
  return y < d.top ? -1 : sb.seen().nodes[row] ?? -1;
};

// -- drawing ------------------------------------------------------------------------------------

const draw = () => {
  d.tellOrder(scroller.parentElement);
  measure();
  tellNames();
  d.drawBack();
  d.drawOrder();
  d.drawDensity();
  d.drawLanes();
  d.tellClocks();
  d.drawMessages();
  d.writeStates();
  sb.drawMoments(d.pen, d, d.at);
  sb.coverFuture(d.pen, d, d.at);
  d.drawFront();
  const roles = sb.run.leaders.filter(([event]) => event < d.until && !(sb.t[event] > sb.covered())).map(([, , role]) => role);
  const terms = sb.isLesson() && names.querySelector('.term') ? [`number: ${sb.termWord()}`] : [];
  legend.tell([...sb.letters(roles), ...terms, ...d.signs]);
};

/** The nodes' names with their roles at the cursor, as buttons. */
const tellNames = () => {
  const focus = sb.selection?.node === undefined ? -1 : sb.index(sb.selection.node);
  const first = Math.max(0, Math.floor(scroller.scrollTop / d.lane));
  const rows = sb.seen().nodes.slice(first, first + Math.ceil(d.height / d.lane) + 1);
  const told = rows.map((node) => tell(node, node === focus));
  const state = JSON.stringify([d.top, d.left, d.lane, sb.palette(), told]);
  if (names.dataset.state === state) return;
  names.dataset.state = state;
  const held = document.activeElement?.dataset?.node;
  names.replaceChildren(...told.map(nameOf));
  if (held !== undefined) names.querySelector(`[data-node="${CSS.escape(held)}"]`)?.focus();
};

const tell = (node, selected) => {
  const { role, term, up, paused } = sb.role(node, sb.cursor);
  const sign = !up ? '✕' : paused ? '‖' : role ? sb.letter(role) : '';
  const words = !up ? 'down' : [paused ? 'paused' : '', sb.roleWord(role) ?? '', term === null ? '' : `${sb.termWord()} ${term}`].filter(Boolean).join(', ');
  const look = !up ? 'down' : paused ? 'paused' : role;
  return { node, sign, words, look, selected, term: up && sign ? term : null };
};

const nameOf = ({ node, sign, words, look, selected, term }) => {
  const name = sb.run.nodes[node];
  return sb.el(
    'button',
    {
      type: 'button', class: 'name', data: { node: name }, 'aria-pressed': String(selected), title: `${name}: ${words || 'up'}`, 'aria-label': `${name}, ${words || 'up'}`,
      style: { top: `${d.top + sb.seen().row[node] * d.lane}px`, height: `${d.lane}px`, width: `${d.left - sb.px(6)}px`, color: sb.color(`text/${node}`) },
      onclick: () => sb.select(selected ? null : { node: name }),
      oncontextmenu: (event) => {
        event.preventDefault();
        sb.menu('node', name, event.clientX, event.clientY);
      },
    },
    sb.el('b', {}, name),
    sign && sb.el('span', { class: `sign ${look}` }, sb.el('span', {}, sign)),
    term !== null && sb.el('span', { class: 'term' }, String(term)),
    d.lane > sb.px(34) && sb.el('span', { class: 'place' }, sb.placeOf(name)),
  );
};

// -- what can be switched -----------------------------------------------------------------------

/** Switches `compress`, `causal` or `cone` on or off, or the last two with `order`, which adds the vector clocks. */
d.turn = (name, on) => {
  d[name] = on;
  if (name === 'order') d.causal = d.cone = on;
  else if (!on && name !== 'compress') d.order = false;
  tellBar();
  sb.draw();
};

const toggle = (name) => () => {
  d.turn(name, !d[name]);
  if (d.order && (sb.selection?.event ?? -1) < 0 && sb.cursor >= 0) sb.select({ event: sb.cursor });
  if (d[name] && d.causal && name !== 'compress') fit();
  if (d.order) sb.open('diagram', { beside: true });
};

/** Room for each event: for all that pass a filter, or as many as there is room for. */
const fit = () => {
  const most = Math.floor(sb.room() / d.columnWidth());
  const all = rank(sb.run.count);
  const inView = rank(sb.lastAtMost(sb.t, sb.span.until_us) + 1) - rank(sb.lastAtMost(sb.t, sb.span.from_us - 1) + 1);
  if (!all || (inView > 0 && inView <= most && !(sb.filter && all <= most))) return;
  const from = Math.max(0, Math.min(all - most, rank(Math.max(0, sb.cursor)) - Math.floor(most / 2)));
  sb.setSpan(sb.t[ranked(from)], sb.t[ranked(Math.min(all, from + most) - 1)]);
};

const tellBar = () => {
  const option = (name, label, key, hint) =>
    sb.el('button', { type: 'button', 'aria-pressed': String(d[name]), title: `${hint} (${key})`, onclick: toggle(name) }, label);
  bar.replaceChildren(
    option('compress', 'Compress idle time', 'T', 'Shorten the periods without messages, if the arrows would be too steep to read'),
    option('order', 'Logical order', 'G', 'Show vector clocks and the happens-before relation to the selected event'),
    option('causal', 'One column per event', 'g', 'Space events evenly instead of by time'),
    option('cone', 'Light cone', 'k', 'Causal past and future of the selected event; all other events are concurrent'),
  );
};
sb.action({ on: 'run', hidden: true, label: 'Diagram: toggle compression of idle time', key: 'T', run: toggle('compress') });
sb.action({ on: 'run', hidden: true, label: 'Diagram: logical order, with vector clocks', key: 'G', run: toggle('order') });
sb.action({ on: 'run', hidden: true, label: 'Diagram: toggle one column per event', key: 'g', run: toggle('causal') });
sb.action({ on: 'run', hidden: true, label: 'Diagram: light cone of the selected event', key: 'k', run: toggle('cone') });

sb.panel({ id: 'diagram', title: 'Space-time', key: 'd', side: 'main', has: sb.recorded, tools: bar, mount, draw, sheets: () => [d] });
tellBar();
