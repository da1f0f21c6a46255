// The marks in the picture: what is drawn in and beside a node or a message, and their menus.

const { el, playground } = sb;
const { unwrap } = sb.viewParts;
const CHARACTER = 9.8; // the mean width of a bold character
const CLIENT_MARGIN = 26;
const PASSAGE_MARGIN = 22;
const MAX_TIMEOUTS = 3;
const MAX_FIELDS = 12;
const FEW_MESSAGES = 4; // if there are more, equal labels are written only once

/** Returns the attributes that make a shape work as a button. */
const pressable = (key, label, press, enabled = true) => ({
  data: { key }, role: 'button', tabindex: 0, 'aria-label': label, 'aria-disabled': String(!enabled),
  onclick: (event) => enabled && press(event.currentTarget),
  onkeydown: (event) => {
    if (!['Enter', ' '].includes(event.key)) return;
    event.preventDefault();
    if (enabled) press(event.currentTarget);
  },
});

/** Opens a menu of `actions` on the run and `choices` of what to show, under a title and a list of fields. */
const openMenu = (element, { title, fields, actions, choices = [] }) => {
  const { right, top } = element.querySelector('.body').getBoundingClientRect();
  const offered = sb.mayAct() ? actions.filter(Boolean).map(([label, act]) => [label, () => playground.act(act)]) : [];
  const rows = fields.slice(0, MAX_FIELDS).map(([name, value]) => [el('span', {}, name), el('b', {}, sb.short(value, 90))]);
  const details = [el('span', { class: 'fields' }, el('strong', {}, title), rows), () => {}];
  sb.menu('node', null, right + 8, top, [...offered, ...choices.filter(Boolean), details].map(([label, run]) => ({ label, run })));
};

// -- free space ---------------------------------------------------------------------------------

/** Keeps track of the shapes drawn so far: boxes {x, y, width, height} around a centre, grown by a `margin`. */
const freeSpace = (viewBox, taken) => {
  const [left, top, width, height] = viewBox.split(' ').map(Number);
  const gap = (a, b) => Math.hypot(
    Math.max(0, Math.abs(a.x - b.x) - (a.width + b.width) / 2), Math.max(0, Math.abs(a.y - b.y) - (a.height + b.height) / 2),
  );
  const within = (at, size, from, length) => Math.max(from + size / 2 + 2, Math.min(from + length - size / 2 - 2, at));
  const inside = (box) => ({ ...box, x: within(box.x, box.width, left, width), y: within(box.y, box.height, top, height) });
  const take = (box) => box && taken.push(box) && box;
  return {
    inside,
    take,
    /** Takes the first of the boxes that touches nothing, nor any shape to `avoid`, and returns it. */
    find: (boxes, avoid = []) => take(boxes.map(inside).find((box) => [...taken, ...avoid].every((other) => gap(box, other) > (other.margin ?? 1)))),
  };
};

const disc = ([x, y], margin) => ({ x, y, width: 0, height: 0, margin });
const pillBox = (text, [x, y], scale = 1) => ({ x, y, width: scale * (26 + CHARACTER * text.length), height: scale * 32 });

const pill = (text, { x, y, height }, tone, more) => {
  const { width } = pillBox(text, [x, y]);
  const shapes = [el('rect', { x: -width / 2, y: -16, width, height: 32, rx: 16 }), el('text', { y: 6 }, text)];
  return el('g', { class: 'pill', transform: `translate(${x},${y}) scale(${height / 32})`, style: { color: sb.color(tone) }, ...more }, shapes);
};

// -- nodes --------------------------------------------------------------------------------------

/** Offers to fire the next timer of each class. */
const timeouts = (name) => {
  const next = [...Map.groupBy(sb.timers(name, sb.cursor), ({ timer }) => timer.$).values()].map(([{ timer }]) => timer);
  return next.slice(0, MAX_TIMEOUTS).map((timer) => [`Time out: ${unwrap(timer).$}`, { fire: name, type: timer.$ }]);
};

const nodeMenu = (name) => {
  const [view, { up, paused }, state] = [playground.view(), sb.life(name, sb.cursor), sb.viewParts.fields(name)];
  const steps = up && !paused ? [...(view.actions?.(name) ?? []), ...timeouts(name), ...(view.timeouts?.(name) ?? [])] : [];
  const isSet = (field) => field in state && !['{}', '[]'].includes(sb.short(state[field]));
  return {
    title: up ? name : `${name}, on disk`,
    fields: (view.fields ?? []).filter(isSet).map((field) => [field, state[field]]),
    actions: [
      ...steps,
      up ? ['Crash', { crash: name }] : ['Restart', { recover: name }],
      up && (paused ? ['Resume', { resume: name }] : ['Pause', { pause: name }]),
      ['Isolate', { partition: [[name]] }],
    ],
    choices: view.choices?.(name),
  };
};

/** Returns the size of badges and messages, which shrink with the nodes. */
const markScale = () => Math.min(1, Math.max(0.8, playground.network.radius() / 62));

/** Returns the places between neighbours on the ring, through which their messages pass. */
const passages = () => playground.nodes().map((name, at, all) => disc(playground.network.between(name, all.at(at - 1), 0.5), PASSAGE_MARGIN));

/** Puts a badge outside the ring, above or below its node, and moves it outwards if a neighbour or its messages are in the way. */
const badgeBox = (text, [x, y], r, space) => {
  const scale = markScale();
  const [away, outwards] = [(r + 12 + 16 * scale) * (y < -1 ? -1 : 1), x > 1 ? 20 : -20];
  const places = [away, -away].flatMap((dy) => [0, 1, 2, 3, 4, 5].map((steps) => pillBox(text, [x + steps * outwards, y + dy], scale)));
  return space.find(places, passages()) ?? space.find(places) ?? space.take(space.inside(places[0]));
};

const node = (name, centre, r, space) => {
  const [view, { up, paused }] = [playground.view(), sb.life(name, sb.cursor)];
  const { lines, tone, badge, badgeTone = 'fail' } = view.node(name);
  const words = (!up ? [view.role?.(name), 'crashed'] : paused ? ['paused', lines.at(-1)] : lines).filter(Boolean);
  const timer = up && view.timer(name);
  const left = timer ? Math.max(0, (timer.due_us - sb.now) / (timer.due_us - timer.set_us || 1)) : 0;
  const top = 8 - 10 * words.length;
  const corners = [Math.hypot(8.5 * name.length, 20 - top), ...words.map((text, at) => Math.hypot(4.8 * text.length, Math.abs(top + 16 + 20 * at) + 8))];
  const label = `${name}: ${[...words, badge].filter(Boolean).join(', ')}`;
  const box = badge && badgeBox(badge, centre, r, space);
  return [
    badge && el('path', { class: 'stem', d: `M${centre}L${box.x},${box.y}`, data: { key: `stem ${name}` } }), // a badge may stand between two nodes
    el(
      'g', {
        class: `node ${up ? '' : 'down'} ${paused ? 'paused' : ''} ${up && tone ? 'solid' : ''}`, transform: `translate(${centre})`, style: { color: sb.color(tone ?? 'line') },
        ...pressable(name, label, (element) => openMenu(element, nodeMenu(name))),
      },
      el('circle', { class: 'timer', r: r + 7, pathLength: 1, transform: 'rotate(-90)', 'stroke-dasharray': `${left} 1` }),
      el('circle', { class: 'body', r }),
      el(
        'g', { transform: `scale(${Math.min(1, (r - 2) / Math.max(...corners))})` },
        el('text', { class: 'label', y: top }, name), words.map((text, at) => el('text', { y: top + 22 + 20 * at }, text)),
      ),
    ),
    badge && pill(badge, box, badgeTone, { data: { key: `badge ${name}` } }),
  ];
};

// -- messages -----------------------------------------------------------------------------------

const packetRadius = ({ answer }) => markScale() * (answer ? 17 : 9);

/** Moves a message around the nodes that it passes. On top of one, it would hide its text and seem to be its message. */
const besideNodes = ({ ends, at }, r) => {
  const { radius, position } = playground.network;
  const clearance = radius() + r + 9;
  return playground.nodes().filter((name) => !ends.includes(name)).map(position).reduce(([x, y], [nodeX, nodeY]) => {
    const stretch = Math.max(1, clearance / (Math.hypot(x - nodeX, y - nodeY) || 1));
    return [nodeX + stretch * (x - nodeX), nodeY + stretch * (y - nodeY)];
  }, at);
};

const labelBox = (text, [x, y], r, space) => {
  const [width, height] = [0.88 * CHARACTER * text.length, 18];
  const [dx, dy] = [r + 12 + width / 2, r + 20];
  return space.find([[0, -dy], [0, dy], [dx, 0], [-dx, 0]].map(([right, down]) => ({ x: x + right, y: y + down, width, height })));
};

const packet = ({ key, from, to, value, at, towards, drop, look }, box, text) => {
  const { name, tone, hollow, answer } = look;
  const r = packetRadius(look);
  const degrees = (180 * Math.atan2(towards[1] - at[1], towards[0] - at[0])) / Math.PI;
  const title = `${name} from ${from} to ${to}`;
  const menu = { title, fields: Object.entries(unwrap(value) ?? {}).filter(([field]) => field !== '$'), actions: [drop && ['Drop', drop]] };
  return el(
    'g', {
      class: `packet ${hollow ? 'hollow' : ''} ${answer ?? ''}`, transform: `translate(${at})`, style: { color: sb.color(tone) },
      ...pressable(key, answer ? `${title}: ${answer}` : title, (element) => openMenu(element, menu)),
    },
    el('circle', { class: 'target', r: 22 }),
    el('polygon', { points: `${0.6 * r},${-0.8 * r} ${1.3 * r + 7},0 ${0.6 * r},${0.8 * r}`, transform: `rotate(${degrees})` }),
    el('circle', { class: 'body', r }),
    answer && el('text', { class: 'answer', y: 4, transform: `scale(${markScale()})` }, answer),
    box && el('text', { class: 'name', x: box.x - at[0], y: box.y - at[1] + 5 }, text),
  );
};

const packets = (messages, space) => {
  const shown = messages.map((message) => {
    const look = playground.messageLook(message.value);
    return { ...message, look, at: besideNodes(message, packetRadius(look)) };
  });
  for (const { at, look } of shown) space.take(disc(at, packetRadius(look) + 5));
  const written = new Set();
  return shown.map((message) => {
    const { key, at, look, lost } = message;
    if (lost) return el('text', { class: 'lost', transform: `translate(${at})`, y: 7, data: { key } }, '✕');
    const text = [sb.short(look.name, 20), look.detail].filter(Boolean).join(' · ');
    const box = (shown.length <= FEW_MESSAGES || !written.has(text)) && labelBox(text, at, packetRadius(look), space);
    if (box) written.add(text);
    return packet(message, box, text);
  });
};

/**
 * Draws the layers of nodes, labels and messages so that no text covers anything.
 * A label is {text, at, tone, attributes}, and a message {key, from, to, value, at, ends, towards, lost, drop},
 * where `ends` are the nodes of its current hop.
 */
const draw = (labels, messages) => {
  const { viewBox, radius, position } = playground.network;
  const space = freeSpace(viewBox(), sb.run.nodes.map((name) => disc(position(name), playground.nodes().includes(name) ? radius() + 10 : CLIENT_MARGIN)));
  const pills = labels.map(({ text, at, tone, attributes }) => pill(text, space.take(space.inside(pillBox(text, at))), tone, attributes));
  return [playground.nodes().map((name) => node(name, position(name), radius(), space)), pills, packets(messages, space)];
};

playground.marks = { draw, pressable };
