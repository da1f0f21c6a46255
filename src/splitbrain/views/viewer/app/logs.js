// The logs of all nodes under each other, a column for each index, as in figures 7 and 8 of the Raft
// paper. This file draws; logs_of.js says what the logs hold at a moment.

// Sizes in rem, so that they grow with the texts.
const EDGE = { usual: 7, narrow: 5, flat: 6.2 }; // room for the names of nodes; flat: with the status on the same line
const ENTRY = { digit: 1.35, least: 2.7, usual: 6.6, most: 10 }; // the least holds the number of a term, the usual a command
const HIGH = { lesson: 1.3, least: 1.8, twoLines: 2.7, most: 5.5 };
const HEAD = 1.6; // the row of indexes
const KNOWN = 1.5; // under each log: what the leader knows of it
const MOST_PIXELS = 8e6; // browsers cut off what is wider: then a pixel stands for several entries

let field = null; // what scrolls,
let space = null; // over so much,
let view = null; // and what stays in sight
let drawn = '';
let follows = true; // whether the end of the logs stays in view
let revealed = -2; // the event whose change was brought into view
const leaf = (label, sign, way) => sb.el('button', { type: 'button', 'aria-label': label, title: label, onclick: () => field.scrollBy(way * 0.8 * (field.clientWidth - EDGE.usual * rem()), 0) }, sign);
const leaves = sb.el('span', {}, leaf('Earlier entries', '◂', -1), ' ', leaf('Later entries', '▸', 1));
const bar = sb.el('div', { class: 'tools' });
const legend = sb.legend();
const rem = () => sb.px(14);

const mount = (element) => {
  element.classList.add('logs');
  view = sb.el('div', { class: 'view', role: 'table', 'aria-label': 'Logs: a row for each node, a column for each index' });
  space = sb.el('div', { class: 'space' }, view);
  field = sb.el('div', { class: 'field', tabindex: 0, role: 'group', 'aria-label': 'Logs', onscroll: () => draw(true) }, space);
  element.append(field, legend.line);
  new ResizeObserver(sb.draw).observe(field);
};

/** Sizes in pixels, from how much there is to show and how much room there is. */
const layout = ({ first, last, rows, terms, leader }) => {
  const [width, height] = [field.clientWidth - 0.4 * rem(), field.clientHeight];
  const narrow = width < 45 * rem();
  const under = (leader === undefined ? 0.3 : KNOWN) * rem();
  const each = (height - HEAD * rem()) / rows.length - under;
  const high = Math.max(HIGH[sb.isLesson() ? 'lesson' : 'least'] * rem(), Math.min(HIGH.most * rem(), each));
  const tall = high + under;
  const flat = tall < HIGH.twoLines * rem();
  const edge = EDGE[!narrow ? 'usual' : flat ? 'flat' : 'narrow'] * rem();
  const many = last - first + 1;
  const whole = (width - edge) / many;
  const least = ENTRY[terms ? (narrow ? 'digit' : 'least') : 'usual'] * rem();
  const wide = whole >= least ? Math.min(whole, ENTRY.most * rem()) : ENTRY[terms && narrow ? 'least' : 'usual'] * rem();
  const columns = Math.max(1, Math.min(many, Math.floor((width - edge) / wide + 0.01)));
  const lines = Math.max(1, Math.min(rows.length, Math.floor((height - HEAD * rem()) / tall + 0.01)));
  return { width, height, edge, many, wide, step: Math.min(wide, MOST_PIXELS / many), high, tall, flat, columns, lines };
};

const draw = (scrolled = false) => {
  if (!sb.logNames().length) return; // of two runs that are compared, one may have none
  const now = sb.logsAt(sb.cursor);
  legend.tell(signs(now));
  const size = layout(now);
  const [across, down] = [size.many - size.columns, now.rows.length - size.lines]; // so many there are to scroll to
  const css = { width: field.clientWidth + across * size.step, height: field.clientHeight + down * size.tall };
  for (const [name, value] of Object.entries(css)) space.style.setProperty(name, `${value}px`);
  if (!scrolled) reveal(now, size);
  const from = Math.max(0, Math.min(size.many - size.columns, Math.ceil(field.scrollLeft / size.step - 0.01)));
  const top = Math.max(0, Math.min(now.rows.length - size.lines, Math.ceil(field.scrollTop / size.tall - 0.01)));
  follows = from === size.many - size.columns;
  leaves.hidden = size.columns === size.many;
  const indexes = Array.from({ length: size.columns }, (_, at) => now.first + from + at);
  const rows = now.rows.slice(top, top + size.lines).map(({ cell, ...row }) => ({ ...row, cells: indexes.map(cell) }));
  const state = JSON.stringify([rows, indexes, size, sb.palette()]);
  if (state === drawn) return;
  drawn = state;
  view.classList.toggle('flat', size.flat);
  for (const name of ['width', 'height']) view.style.setProperty(name, `${size[name]}px`);
  view.setAttribute('aria-rowcount', now.rows.length + 1);
  view.setAttribute('aria-colcount', size.many + 1);
  sb.renew(view, head(indexes, now, size), rows.map((row, at) => line(row, at, indexes, size, top, now)));
};

/** Brings into view what a step has changed, or else keeps the end there, if it was. */
const reveal = ({ first, changed }, { many, columns, step }) => {
  if (changed !== null && revealed !== sb.cursor) {
    const at = field.scrollLeft / step;
    if (changed - first < at || changed - first >= at + columns) field.scrollLeft = (changed - first - columns / 2) * step;
  } else if (follows) field.scrollLeft = many * step;
  revealed = sb.cursor;
};

const place = (at, { edge, wide }) => ({ left: `${edge + at * wide}px`, width: `${wide}px` });

const head = (indexes, { first, name }, size) =>
  sb.el(
    'div', { class: 'indexes', role: 'row' },
    sb.el('div', { class: 'whose', role: 'columnheader', style: { width: `${size.edge}px` } }, sb.isRaftLog(name) ? 'index' : name),
    indexes.map((index, at) => sb.el('div', { class: 'index', role: 'columnheader', 'aria-colindex': index - first + 2, style: place(at, size) }, String(index))),
  );

const line = ({ node, role, words, cells, last }, at, indexes, size, top, { first }) =>
  sb.el(
    'div', { class: `line ${role}`, role: 'row', 'aria-rowindex': top + at + 2, data: { node, key: node }, style: { top: `${HEAD * rem() + at * size.tall}px`, height: `${size.tall}px` } },
    sb.el('div', { class: 'whose', role: 'rowheader', style: { width: `${size.edge}px`, 'min-height': `${size.high}px` } }, sb.el('b', {}, node), sb.el('span', {}, words)),
    cells.map((cell, number) => cell && slot(cell, node, indexes[number], size, { ...place(number, size) }, first)),
    last < indexes[0] && sb.el('div', { class: 'before', role: 'cell', style: { left: `${size.edge}px`, 'line-height': `${size.high}px` } }, last < first ? 'empty' : `◂ ends at ${last}`),
  );

const slot = ({ told, known, ...cell }, node, index, size, style, first) =>
  sb.el(
    'div', { class: 'slot', role: 'cell', 'aria-colindex': index - first + 2, 'aria-label': told, style },
    cell.text !== undefined && entry(cell, size, { title: told, onclick: () => written(node, index) }),
    known && sb.el('div', { class: 'known' }, size.wide < 3.3 * rem() ? KNOWN_SIGNS[known] : known),
  );

const KNOWN_SIGNS = { match: '✓', next: '→' };

const entry = ({ kinds, era, title, color, text }, { wide, high }, more) => {
  const strong = sb.palette() === 'dark' ? 0.3 : 0.45;
  const tint = color === null ? {} : { background: sb.faded(`node/${color}`, kinds.includes('committed') ? strong : 0.16), 'border-color': sb.color(`node/${color}`) };
  const size = Math.max(rem(), Math.min(high * 0.45, (wide - rem()) / (0.7 * title.length), 2.4 * rem()));
  const named = era && wide > (text ? 9 : 4.6) * rem();
  return sb.el(
    'div', { class: ['entry-box', high > 4 * rem() ? 'tall' : '', ...kinds].join(' '), style: { height: `${high - 4}px`, ...tint }, ...more },
    title && sb.el('div', {}, named && `${era} `, sb.el('b', { style: { 'font-size': `${size}px` } }, title)),
    text !== '' && wide > (title ? 4.6 : 3.6) * rem() && sb.el('span', {}, text),
  );
};

/** Goes to the event that wrote an entry. */
const written = (node, index) => {
  const event = sb.wrote(node, index);
  if (event < 0) sb.say(`${node} held entry ${index} when the run began`);
  else sb.visit(event);
};

const SIGNS = [['', 'not committed'], ['committed', 'committed'], ['committed applied', 'applied'], ['committed added', 'written by this step']];
const SNAPSHOT = ['snapshot', 'in the snapshot'];

/** Whether any of the last entries is of a kind: a lesson explains a sign when it appears. */
const occurs = (kind, rows) => !kind || rows.some(({ last, cell }) => Array.from({ length: Math.min(last, 50) }, (_, back) => cell(last - back)).some((one) => one?.kinds?.some((its) => (its === 'overwritten' ? 'added' : its) === kind)));

const signs = ({ commits, compact, leader, rows }) => {
  if (!commits) return [];
  const boxes = [...SIGNS, ...(compact ? [SNAPSHOT] : [])].filter(([kinds]) => !sb.isLesson() || occurs(kinds.split(' ').at(-1), rows)).map(([kinds, words]) => [sb.el('i', { class: `entry-box ${kinds}` }), words]);
  return [...boxes, ...(leader ? [`match, next: ${leader}’s indexes`] : [])];
};

sb.on('load', () => {
  const names = sb.logNames();
  const choice = sb.el('select', { 'aria-label': 'Log to show', onchange: (event) => sb.chooseLog(event.target.value) }, names.map((name) => sb.el('option', {}, name)));
  bar.replaceChildren(...(names.length > 1 ? [choice] : []), leaves);
});

sb.panel({ id: 'logs', title: 'Logs', key: 'E', side: 'main', still: true, tools: bar, has: () => sb.recorded() && sb.logNames().length > 0, mount, draw: () => draw() });

/** Beside the diagram from the start, if somebody replicates a log and there is room for both. */
sb.on('ready', () => {
  if (sb.run.guide || sb.narrow.matches || sb.address().has('panels') || !sb.recorded() || !sb.logNames().length) return;
  const { rows, commits } = sb.logsAt(sb.cursor);
  const needed = Math.max(HEAD + rows.length * (HIGH.least + KNOWN), 4 + 1.7 * sb.run.nodes.length) * rem();
  const room = 0.6 * (document.querySelector('.across').clientHeight - 7 * rem()); // nothing is drawn yet
  if (commits && room > 2 * needed) sb.open('logs', { beside: true });
});
