// The playground's picture: nodes on a ring, their timers, messages and partitions, and the actions on them.

const { el, playground } = sb;
const { nodes, view } = playground;
const ARRIVED = new Set(['message', 'drop']);

const radius = () => Math.min(62, 420 / nodes().length);
const reach = () => (sb.narrow.matches ? [205, 205] : [255, 205]);
const onRing = (place, scale = 1) => {
  const angle = (2 * Math.PI * place) / nodes().length;
  return [scale * reach()[0] * Math.sin(angle), -scale * reach()[1] * Math.cos(angle)];
};
/** A client is not drawn. It stands outside the ring, behind the server that it is pinned to. */
const position = (name) => (sb.isClient(name) ? onRing(Number(name.slice(1)) - 1, 1.9) : onRing(nodes().indexOf(name)));

/** Returns the point at `part` of the way between two nodes' edges, to the right of their link by `aside`. */
const between = (from, to, part, aside = 0) => {
  const [[x, y], [toX, toY]] = [position(from), position(to)];
  const length = Math.hypot(toX - x, toY - y) || 1;
  const margin = radius() + 14;
  const [along, dx, dy] = [margin + part * (length - 2 * margin), (toX - x) / length, (toY - y) / length];
  return [x + along * dx - aside * dy, y + along * dy + aside * dx];
};

/** Returns the attributes that make a shape work as a button. */
const pressable = (key, label, press) => ({
  data: { key }, role: 'button', tabindex: 0, 'aria-label': label, 'aria-disabled': String(!sb.mayAct()),
  onclick: (event) => sb.mayAct() && press(event.currentTarget),
  onkeydown: (event) => {
    if (!['Enter', ' '].includes(event.key)) return;
    event.preventDefault();
    if (sb.mayAct()) press(event.currentTarget);
  },
});

const menu = (entries) => (element) => {
  const { right, top } = element.querySelector('.body').getBoundingClientRect();
  sb.menu('node', null, right + 8, top, entries().filter(Boolean).map(([label, act]) => ({ label, run: () => playground.act(act) })));
};

const pill = (text, [x, y], tone, more = {}) => {
  const width = 26 + 9.8 * text.length;
  const limit = reach()[0] + 105 - width / 2;
  return el('g', { class: 'pill', transform: `translate(${Math.max(-limit, Math.min(limit, x))},${y})`, style: { color: sb.color(tone) }, ...more }, el('rect', { x: -width / 2, y: -16, width, height: 32, rx: 16 }), el('text', { y: 6 }, text));
};

// -- nodes --------------------------------------------------------------------------------------

const nodeActions = (name) => {
  const { up, paused } = sb.life(name, sb.cursor);
  return [
    up && !paused && view().request?.(name),
    up ? ['Crash', { crash: name }] : ['Restart', { recover: name }],
    up && (paused ? ['Resume', { resume: name }] : ['Pause', { pause: name }]),
    ['Isolate', { partition: [[name]] }],
  ];
};

const node = (name) => {
  const { up, paused } = sb.life(name, sb.cursor);
  const { lines, tone, badge } = view().node(name);
  const words = (!up ? [view().role?.(name), 'crashed'] : paused ? ['paused', lines.at(-1)] : lines).filter(Boolean);
  const timer = up && sb.timers(name, sb.cursor).find((one) => view().timers.includes(one.timer.$));
  const left = timer ? Math.max(0, (timer.due_us - sb.now) / (timer.due_us - timer.set_us || 1)) : 0;
  const [[x, y], r] = [position(name), radius()];
  const top = 8 - 10 * words.length;
  return [
    el(
      'g', {
        class: `node ${up ? '' : 'down'} ${paused ? 'paused' : ''} ${up && tone ? 'solid' : ''}`, transform: `translate(${x},${y})`, style: { color: sb.color(tone ?? 'line') },
        ...pressable(name, `${name}: ${[...words, badge].filter(Boolean).join(', ')}`, menu(() => nodeActions(name))),
      },
      el('circle', { class: 'timer', r: r + 7, pathLength: 1, transform: 'rotate(-90)', 'stroke-dasharray': `${left} 1` }),
      el('circle', { class: 'body', r }),
      el('text', { class: 'label', y: top }, name), words.map((text, at) => el('text', { y: top + 22 + 20 * at }, text)),
    ),
    badge && pill(badge, [x, y + (r + 30) * (y < -1 ? -1 : 1)], 'fail', { data: { key: `badge ${name}` } }),
  ];
};

// -- messages -----------------------------------------------------------------------------------

/** Returns the messages sent recently, oldest first, with the event that ends each if it is known. */
const recentMessages = (latency) => {
  const found = new Map();
  for (let i = sb.lastAtMost(sb.t, sb.now - 1.3 * latency) + 1; i < sb.run.count && sb.t[i] <= sb.now + latency; i += 1) {
    const event = sb.event(i);
    const sent = ARRIVED.has(event.kind) && found.get(`${event.cause} ${event.index}`);
    if (sent) sent.end = event;
    if (i > sb.cursor) continue;
    event.effects?.forEach(({ send: to, value }, index) => to && found.set(`${event.id} ${index}`, { key: `${event.id} ${index}`, from: event.node, to, value, us: event.t }));
  }
  return [...found.values()];
};

const messages = () => {
  const latency = sb.readTime(String(playground.setting('link.latency') ?? playground.setting('link')).split('..').at(-1)) ?? 5e5;
  const all = recentMessages(latency);
  const canDrop = ({ us, end }) => (end?.t ?? us + latency) > playground.nextTick();
  return all.map((message) => {
    const { key, from, to, value, us, end } = message;
    const lost = end?.kind === 'drop';
    const travel = end && !lost ? Math.min(latency, end.t - us) : latency;
    // A message that the network discards as it is sent is shown going part of its way.
    const [part, last] = [(sb.now - us) / travel, lost ? Math.min(1, (end.t - us) / travel) || 0.3 : 1];
    if (part >= last + (lost ? 0.3 : 0)) return null;
    const [x, y] = between(from, to, Math.min(part, last), 9);
    const transform = `translate(${x},${y})`;
    const hasRoom = [from, to].map(position).every((centre) => Math.hypot(centre[0] - x, centre[1] - (y - 20)) > radius() + 36);
    if (part >= last) return el('text', { class: 'lost', transform, y: 7, data: { key } }, '✕');
    const { tone, hollow, label } = view().message(value);
    const skip = all.filter((one) => one.from === from && one.to === to && one.value.$ === value.$ && canDrop(one)).indexOf(message);
    const drop = ['Drop', { message: { from, to }, type: value.$, in_flight: true, skip, does: 'drop' }];
    const attributes = skip < 0 ? { data: { key } } : pressable(key, `${value.$} from ${from} to ${to}`, menu(() => [drop]));
    return el(
      'g', { class: `packet ${hollow ? 'hollow' : ''}`, transform, style: { color: sb.color(tone) }, ...attributes },
      el('circle', { class: 'target', r: 22 }), el('circle', { class: 'body', r: 9 }), label && hasRoom && el('text', { y: -15 }, label),
    );
  });
};

// -- links and partitions -----------------------------------------------------------------------

const links = () => nodes().flatMap((from, at) => nodes().slice(at + 1).map((to) => el('path', { class: `link ${sb.isCut(from, to) ? 'cut' : ''}`, d: `M${position(from)}L${position(to)}` })));

const suspicions = () => (view().suspicions?.() ?? []).map(([from, to]) => {
  const arrowhead = [between(from, to, 0.88, -17), between(from, to, 1, -9), between(from, to, 0.88, -1)];
  return el('g', { class: 'suspects' }, el('path', { d: `M${between(from, to, 0, -9)}L${between(from, to, 0.9, -9)}` }), el('polygon', { points: arrowhead.join(' ') }));
});

/** Draws a curve around each run of neighbouring nodes on one side of a partition. */
const partition = ({ index, cut: [[side]] }, order) => {
  const inside = (at) => side.includes(nodes().at(at % nodes().length));
  const gaps = nodes().flatMap((_, at) => (inside(at) === inside(at + 1) ? [] : [at + 0.5]));
  if (!gaps.length) return [];
  const curves = gaps.map((gap, at) => (at % 2 ? `Q0,0 ${onRing(gap, 0.9)}L${onRing(gap, 1.25)}` : `M${onRing(gap, 1.25)}L${onRing(gap, 0.9)}`));
  const heal = pressable(`heal ${index}`, 'Heal', () => playground.act({ heal: index }));
  return [el('path', { class: 'partition', d: curves.join('') }), pill('✕ Heal', onRing(gaps[order % gaps.length], 1.28), 'cut', heal)];
};

playground.drawPicture = (svg) => {
  const width = reach()[0] + 108;
  svg.setAttribute('viewBox', `${-width} -318 ${2 * width} ${nodes().length % 2 ? 600 : 636}`);
  const partitions = sb.lasting().filter(({ cut }) => cut.length).map(partition);
  sb.renew(svg, [links(), suspicions(), partitions.map(([curve]) => curve), nodes().map(node), partitions.map(([, heal]) => heal), messages()].map((layer) => el('g', {}, layer)));
};

playground.attachPicture = (svg) => {
  const onScreen = (name) => {
    const { x, y } = new DOMPoint(...position(name)).matrixTransform(svg.getScreenCTM());
    return [name, [x, y]];
  };
  sb.drawCut(svg, () => nodes().map(onScreen), (names) => playground.act({ partition: [names] }));
};
