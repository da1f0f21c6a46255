// What clients asked and were told: a lane for each client, a bar for each operation, on the common
// time axis. If there is an order that explains all answers, a line runs through it; if not, it
// runs as far as it goes, and the operation that has no place after it is marked.

const h = { sheet: null, lane: 20, top: 0, shown: [] };
sb.history = h;
let summary = null;
let tip = null;
let points = []; // by operation: when it took effect, µs, as early as the order allows
let lanes = new Map(); // client → {at: first row, rows}
let of = []; // by operation: its row
let follows = []; // by operation: when the next one of its row begins, µs
let key = null; // the object whose order is drawn
let witnesses = new Map(); // operation → what the explanation says of it

const judged = () => sb.run.judged;
const hasHistory = () => sb.run?.history.length > 0;
const end = ({ until_us: until }) => until ?? sb.run.end_us;

const prepare = () => {
  points = [];
  for (const { order } of judged()?.orders ?? []) {
    let us = 0;
    for (const n of order) points[n] = us = Math.max(us, sb.run.history[n].from_us);
  }
  const keys = (judged()?.failures ?? judged()?.orders ?? []).map((one) => one.key);
  const named = new Map(sb.run.explanation?.operations.map((one) => [one.id, one]));
  witnesses = new Map(sb.run.history.flatMap(({ id }, n) => (named.has(id) ? [[n, named.get(id)]] : [])));
  key = judged()?.failures.find(({ operation }) => witnesses.has(operation))?.key ?? keys[0] ?? judged()?.orders[0]?.key ?? null;
  place();
};

/** Operations of one client that overlap lie under each other. */
const place = () => {
  const ends = new Map();
  of = sb.run.history.map((one) => {
    if (!ends.has(one.node)) ends.set(one.node, []);
    const free = ends.get(one.node);
    let row = free.findIndex((until) => until <= one.from_us);
    if (row < 0) row = free.length < 6 ? free.length : 5;
    free[row] = Math.max(free[row] ?? 0, end(one));
    return row;
  });
  let at = 0;
  follows = of.map(() => Infinity);
  const last = new Map(); // by lane and row
  sb.run.history.forEach(({ node, from_us: from }, n) => {
    const key = `${node} ${of[n]}`;
    if (last.has(key)) follows[last.get(key)] = from;
    last.set(key, n);
  });
  lanes = new Map([...ends.keys()].sort((a, b) => sb.index(a) - sb.index(b)).map((name) => {
    const rows = ends.get(name).length;
    at += rows;
    return [name, { at: at - rows, rows }];
  }));
};
sb.on('load', () => hasHistory() && prepare());

/** A call as people write it: put(k1, c2.62). */
sb.call = (call) => {
  const recorded = call.$ === 'RecordedCall'; // an asyncio program names its operations at run time
  const parts = recorded ? [call.key, call.value].filter((one) => one !== null) : Object.entries(call).flatMap(([name, one]) => (name === '$' ? [] : [one]));
  return `${recorded ? call.op : call.$.toLowerCase()}(${parts.map((one) => sb.short(one)).join(', ')})`;
};

/** What a call came to; one that changes something answers nothing but that it is done. */
const answered = ({ call, outcome, value }) => ({ null: 'no response', ok: (value === null || value === true) && !/^(get|read)/i.test(sb.call(call)) ? '✓' : `→ ${sb.short(value ?? 'nothing', 60)}`, info: sb.short(value, 60) }[outcome] ?? `${outcome}: ${sb.short(value, 60)}`);
const words = (n) => {
  const one = sb.run.history[n];
  return `${one.node} ${sb.call(one.call)} ${answered(one)}${one.until_us === null ? '' : `, after ${sb.duration(one.until_us - one.from_us)}`}`;
};

// -- drawing ------------------------------------------------------------------------------------

const draw = () => {
  const rows = [...lanes.values()].reduce((sum, lane) => sum + lane.rows, 0);
  const room = h.sheet.canvas.parentElement.clientHeight;
  h.top = sb.px(20);
  h.lane = Math.max(sb.px(13), Math.min(sb.px(60), (room - h.top - sb.px(6)) / Math.max(1, rows)));
  const pen = h.sheet.begin(Math.max(room, h.top + rows * h.lane + sb.px(6)));
  sb.drawTime(pen, h.sheet, sb.px(17));
  for (const [name, { at, rows: many }] of lanes) {
    sb.write(pen, name, sb.px(8), h.top + (at + many / 2) * h.lane, { color: `node/${sb.index(name)}`, weight: 700, base: 'middle', size: 12 });
    sb.stroke(pen, [[0, h.top + at * h.lane], [h.sheet.width, h.top + at * h.lane]], sb.color('faint'));
  }
  drawBars(pen);
  drawOrder(pen);
  drawCulprits(pen);
  sb.drawNowLine(pen, h.sheet);
};

const rowOf = (n) => lanes.get(sb.run.history[n].node).at + of[n];
const middle = (n) => h.top + (rowOf(n) + 0.5) * h.lane;

const drawBars = (pen) => {
  const { from_us: from, until_us: until } = sb.span;
  const last = new Map(); // row → the last pixel drawn: what would cover it is left out
  const reserved = new Set(culprits().map(({ n }) => rowOf(n))); // drawCulprits writes in these rows
  h.shown = [];
  pen.save();
  pen.beginPath();
  pen.rect(sb.px(sb.gutter), 0, sb.room() + 12, h.sheet.height);
  pen.clip();
  sb.run.history.forEach((one, n) => {
    if (one.from_us > until || end(one) < from) return;
    const x = sb.x(one.from_us);
    const wide = Math.max(1, sb.x(end(one)) - x);
    const row = rowOf(n);
    if (one.outcome === 'ok' && x + wide < (last.get(row) ?? -1) + 0.5) return;
    last.set(row, x + wide);
    drawBar(pen, n, x, wide, !reserved.has(row));
    h.shown.push([n, x, x + wide, row]);
  });
  pen.restore();
};

const COLORS = { ok: 'ok', fail: 'fail', info: 'info', null: 'muted' };

const drawBar = (pen, n, x, wide, labelled) => {
  const one = sb.run.history[n];
  const color = COLORS[one.outcome];
  const aside = key !== null && one.call.key !== undefined && one.call.key !== key;
  const [y, high] = [middle(n) - h.lane * 0.36, h.lane * 0.72];
  pen.fillStyle = sb.faded(color, aside ? 0.1 : one.outcome === 'ok' ? 0.3 : 0.22);
  pen.fillRect(x, y, wide, high);
  pen.fillStyle = sb.faded(color, aside ? 0.35 : 1);
  pen.fillRect(x, y, Math.min(wide, 1.5), high);
  if (one.outcome !== 'ok') sb.stroke(pen, [[x, y], [x + wide, y], [x + wide, y + high], [x, y + high]], sb.color(color), 1, one.outcome === 'fail' ? [] : [4, 3]);
  const left = Math.max(x, sb.px(sb.gutter)) + 5;
  if (!labelled) return;
  const until = Math.min(sb.x(follows[n]), sb.x(sb.covered()), sb.px(sb.gutter) + sb.room());
  if (until - left < sb.px(30) || h.lane < sb.px(12)) return;
  pen.font = sb.font(12);
  const [told, room] = [[sb.call(one.call), answered(one)], until - left - 3];
  const isHigh = h.lane > sb.px(38) && told[1].length > 1 && pen.measureText(told.join(' ')).width > room; // then it has two lines
  const lines = isHigh ? told : [told.join(' ')];
  lines.forEach((line, at) => {
    const text = sb.fitted(pen, line, room);
    if (text) sb.write(pen, text, left, middle(n) + 0.5 + (at - (lines.length - 1) / 2) * sb.px(16), { base: 'middle', color: aside ? 'muted' : 'ink' });
  });
};

const MOST_STEPS = 400; // more of them would cover everything

/** The order of one object: a line from where one operation took effect to the next. */
const drawOrder = (pen) => {
  const found = judged()?.orders.find((one) => one.key === key);
  if (!found) return;
  const inView = found.order.filter((n) => points[n] >= sb.span.from_us && points[n] <= sb.span.until_us);
  if (inView.length > MOST_STEPS) return;
  const places = inView.map((n) => [sb.x(points[n]), middle(n)]);
  if (places.length > 1) sb.stroke(pen, places, sb.faded('accent', 0.55), 1.4);
  for (const [x, y] of places) {
    pen.fillStyle = sb.color('accent');
    pen.beginPath();
    pen.arc(x, y, sb.px(3), 0, 2 * Math.PI);
    pen.fill();
  }
};

/** The operations in view that the explanation names or that cannot be linearized, offending ones first. */
const culprits = () => {
  const failures = (judged()?.failures ?? []).filter((one) => one.key === key && !witnesses.has(one.operation));
  return [
    ...[...witnesses].map(([n, one]) => ({ n, offending: one.offending, text: sb.operationText(one), note: one.note })),
    ...failures.map(({ operation: n }) => ({ n, offending: true, text: `${sb.call(sb.run.history[n].call)} ${answered(sb.run.history[n])}`, note: 'not linearizable' })),
  ].filter(({ n }) => sb.run.history[n].from_us <= sb.span.until_us && end(sb.run.history[n]) >= sb.span.from_us).sort((a, b) => b.offending - a.offending);
};

const drawCulprits = (pen) => {
  const labels = sb.labels(pen, [sb.px(sb.gutter), 0, h.sheet.width, h.sheet.height]);
  const marked = culprits().map((culprit) => {
    const { n, offending } = culprit;
    const one = sb.run.history[n];
    const [x, until] = [Math.max(sb.px(sb.gutter), sb.x(one.from_us)), sb.x(end(one))];
    const [y, high] = [middle(n) - h.lane * 0.45, h.lane * 0.9];
    sb.stroke(pen, [[x - 2, y], [until + 2, y], [until + 2, y + high], [x - 2, y + high], [x - 2, y - 1]], sb.color(offending ? 'fail' : 'ink'), offending ? 3 : 2);
    for (const edge of [x, until]) labels.take(edge - 3, y + 2, edge + 3, y + high - 2);
    return { ...culprit, x, until };
  });
  for (const { n, offending, text, note, x, until } of marked) {
    const label = offending ? `✗ ${text}` : text;
    [note ? `${label} (${note})` : label, label, sb.short(label, 24), sb.short(label, 12)].some((one) => {
      pen.font = sb.font(12, 700);
      const half = pen.measureText(one).width / 2 + 8;
      return labels.write(one, [until + half, x - half, x + half].map((at) => [at, middle(n)]), { color: offending ? 'fail' : 'ink', weight: 700 });
    });
  }
};

// -- in words -----------------------------------------------------------------------------------

const tell = () => {
  const models = judged()?.consistency ?? [];
  const others = sb.checks().filter(({ check }) => !models.some(({ name }) => name === check));
  const checks = [...others.map(({ check, verdict, why }) => ({ name: check, verdict, why })), ...models]
    .sort((a, b) => (b.verdict === 'violated') - (a.verdict === 'violated')).map(({ name, verdict, why }) => sb.checkMark(name, verdict, why));
  const objects = judged() ? [...judged().orders, ...judged().failures].map((one) => one.key) : [];
  const keys = objects.filter((one, at) => one !== null && objects.indexOf(one) === at);
  const failed = (name) => judged().failures.some((one) => one.key === name);
  const choice = keys.length > 0 && sb.el('select', { 'aria-label': 'Key whose linearization is shown', onchange: (event) => {
    key = keys[Number(event.target.value)];
    tell();
    sb.draw();
  } }, keys.map((name, at) => sb.el('option', { value: at, selected: name === key }, `${failed(name) ? '✗ ' : ''}${sb.short(name, 30)}`)));
  summary.replaceChildren(...checks, choice || '', sb.el('span', {}, explain()));
};

/** A check's verdict and name; the reason is its tooltip. */
sb.checkMark = (name, verdict, why) => sb.el('span', { class: `verdict ${verdict}`, title: why }, `${{ ok: '✓', violated: '✗', unknown: '?' }[verdict]} ${name}`);

const explain = () => {
  if (!judged()) return '';
  const failure = judged().failures.find((one) => one.key === key);
  if (!failure) return judged().verdict === 'unknown' ? judged().why : judged().orders.length ? 'The line shows a valid linearization.' : '';
  const { operation, possible } = failure;
  const could = possible.length ? `; it could have returned ${possible.map((one) => sb.short(one, 40)).join(' or ')}` : '';
  const jump = sb.el('button', { type: 'button', class: 'jump', onclick: () => visit(operation) }, words(operation));
  return ['Not linearizable: ', jump, could, '.'];
};

// -- the pointer and keys -------------------------------------------------------------------------

/** Goes to where an operation began; from there to where it ended. */
const visit = (n) => {
  const { event, end_event: last } = sb.run.history[n];
  const there = sb.cursor === event && last !== null;
  sb.visit(Math.max(0, there ? last : event)); // in a part of a run it may have begun before
  sb.say(words(n));
};

const find = (x, y) => {
  const row = Math.floor((y - h.top) / h.lane);
  const near = h.shown.filter(([, from, until, at]) => at === row && x >= from - 3 && x <= until + 3);
  return near.length ? near.reduce((best, one) => (Math.abs((one[1] + one[2]) / 2 - x) < Math.abs((best[1] + best[2]) / 2 - x) ? one : best))[0] : -1;
};

const point = (event) => {
  const n = find(event.offsetX, event.offsetY);
  tip.hidden = n < 0;
  if (n < 0) return;
  tip.textContent = words(n);
  tip.style.setProperty('left', `${Math.max(4, Math.min(event.offsetX + 12, h.sheet.width - tip.offsetWidth - 8))}px`);
  tip.style.setProperty('top', `${event.offsetY + 16}px`);
};

const mount = (element) => {
  element.classList.add('history');
  summary = sb.el('div', { class: 'summary' });
  tip = sb.el('div', { class: 'tip', hidden: true });
  const field = sb.el('div', { class: 'field', tabindex: 0, role: 'group', 'aria-label': 'Client operations; ] and [ select the next and previous one' });
  element.append(summary, field);
  h.sheet = sb.sheet(field, { 'aria-hidden': 'true' });
  field.append(tip);
  h.sheet.canvas.addEventListener('pointermove', point);
  h.sheet.canvas.addEventListener('pointerleave', () => {
    tip.hidden = true;
  });
  h.sheet.canvas.addEventListener('click', (event) => {
    const n = find(event.offsetX, event.offsetY);
    if (n >= 0) visit(n);
  });
  sb.panTime(h.sheet.canvas);
  tell();
};
sb.on('load', () => summary && hasHistory() && tell());

const next = (way) => {
  const starts = sb.run.history.map((one) => one.event);
  const at = way > 0 ? starts.findIndex((event) => event > sb.cursor) : starts.findLastIndex((event) => event < sb.cursor);
  if (at >= 0) visit(at);
};
sb.action({ on: 'run', hidden: true, label: 'Next client operation', key: ']', when: hasHistory, run: () => next(1) });
sb.action({ on: 'run', hidden: true, label: 'Previous client operation', key: '[', when: hasHistory, run: () => next(-1) });

sb.panel({ id: 'history', title: 'Clients', key: 'i', side: 'bottom', has: hasHistory, mount, draw, sheets: () => [h.sheet] });
