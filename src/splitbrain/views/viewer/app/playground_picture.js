// The playground's picture: nodes on a ring, their timers, messages and partitions, and the actions on them.

const { el, playground } = sb;
const { nodes, view } = playground;
const { radius, reach, position, between, hop } = playground.network;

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

const messages = (all) => {
  const canDrop = ({ end, part }) => part < 1 && (end?.t ?? Infinity) > playground.nextTick();
  return all.map((message) => {
    const { key, from, to, value } = message;
    const way = hop(message);
    const [x, y] = between(way.from, way.to, way.part, 9);
    const transform = `translate(${x},${y})`;
    const hasRoom = [way.from, way.to].map(position).every((centre) => Math.hypot(centre[0] - x, centre[1] - (y - 20)) > radius() + 36);
    if (message.lost) return el('text', { class: 'lost', transform, y: 7, data: { key } }, '✕');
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

const suspicions = () => (view().suspicions?.() ?? []).map(([from, to]) => {
  const arrowhead = [between(from, to, 0.88, -17), between(from, to, 1, -9), between(from, to, 0.88, -1)];
  return el('g', { class: 'suspects' }, el('path', { d: `M${between(from, to, 0, -9)}L${between(from, to, 0.9, -9)}` }), el('polygon', { points: arrowhead.join(' ') }));
});

const partitionLabel = ({ index, at }) => {
  if (!sb.live) return pill('partition', at, 'cut', { data: { key: `partition ${index}` } });
  return pill('✕ Heal', at, 'cut', pressable(`heal ${index}`, 'Heal', () => playground.act({ heal: index })));
};

playground.drawPicture = (svg) => {
  const { viewBox, links, clientBoxes } = playground.network;
  const [partitions, inFlight] = [playground.network.partitions(), playground.inFlight()];
  svg.setAttribute('viewBox', viewBox());
  const layers = [links(inFlight), suspicions(), partitions.map(({ shapes }) => shapes), clientBoxes(), nodes().map(node), partitions.map(partitionLabel), messages(inFlight)];
  sb.renew(svg, layers.map((layer) => el('g', {}, layer)));
};

playground.attachPicture = (svg) => {
  const onScreen = (name) => {
    const { x, y } = new DOMPoint(...position(name)).matrixTransform(svg.getScreenCTM());
    return [name, [x, y]];
  };
  sb.drawCut(svg, () => nodes().map(onScreen), (names) => playground.act({ partition: [names] }));
};
