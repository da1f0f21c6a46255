// The picture of gossip among many nodes: a grid of dots, and only the messages that bring news.
// All dots of one look share a path, so the number of elements does not grow with the nodes.

const { el, playground } = sb;
const { nodes } = playground;
const { perRun, tone } = sb.viewParts;
const [WIDTH, HEIGHT, STRIP] = [640, 480, 48]; // the count is in a strip above the grid, and the partitions' labels below
const MIN_NAMED_GAP = 45; // a smaller dot has no room for its name
const MIN_MARK_RADIUS = 18; // a violator must stand out among a thousand
const MAX_LABELS = 3; // of partitions; the others get theirs as these heal

/** Returns the possible grids. The best has large dots, but may give up a little size for a full last row. */
const shapes = (count) => Array.from({ length: count }, (_, at) => {
  const [columns, rows] = [at + 1, Math.ceil(count / (at + 1))];
  const gap = Math.floor(Math.min(WIDTH / columns, HEIGHT / rows));
  return { columns, rows, gap, score: count % columns ? gap : 1.15 * gap };
});

const grid = perRun(() => {
  const { columns, rows, gap } = shapes(nodes().length).reduce((best, one) => (one.score > best.score ? one : best));
  const [left, top] = [(WIDTH - (columns - 1) * gap) / 2, (HEIGHT - (rows - 1) * gap) / 2];
  const dots = nodes().map((name, at) => ({ name, number: sb.index(name), x: left + gap * (at % columns), y: top + gap * Math.floor(at / columns) }));
  return { columns, gap, dots, byName: new Map(dots.map((dot) => [dot.name, dot])) };
});

/** Returns the path data that repeats a shape, given in relative commands, at each dot. */
const repeat = (dots, shape) => dots.map(({ x, y }) => `M${x},${y}${shape}`).join('');
const circle = (r) => `m${-r},0a${r},${r} 0 1 0 ${2 * r},0a${r},${r} 0 1 0 ${-2 * r},0`;
const cross = (r) => `m${-r},${-r}l${2 * r},${2 * r}m0,${-2 * r}l${-2 * r},${2 * r}`;
const bars = (r) => `m${-r / 2},${-r}v${2 * r}m${r},0v${-2 * r}`;
const square = (r) => `m${-r},${-r}h${2 * r}v${2 * r}h${-2 * r}z`;

// -- nodes and messages -------------------------------------------------------------------------

const nodeLayers = () => {
  const { gap, dots } = grid();
  const tones = new Map(playground.rumors().flatMap((rumor) => rumor.nodes.slice(0, rumor.count).map((name) => [name, rumor.tone])));
  const states = dots.map((dot) => ({ ...dot, ...sb.life(dot.number, sb.cursor), tone: tones.get(dot.name) }));
  const [live, r] = [states.filter(({ up }) => up), +(0.36 * gap).toFixed(1)];
  const path = (look, chosen, shape, color) => el('path', { class: look, d: repeat(chosen, shape), style: color && { color: sb.color(color) } });
  const name = (dot) => el('text', { class: dot.tone ? 'solid' : '', x: dot.x, y: dot.y, dy: '.35em', 'font-size': Math.min(0.7 * r, (2.7 * r) / dot.name.length) }, dot.name);
  const violators = playground.violators();
  return [
    [...Map.groupBy(live, (dot) => dot.tone)].map(([color, chosen]) => path(color ? 'informed' : 'uninformed', chosen, circle(r), color)),
    path('crashed', states.filter(({ up }) => !up), cross(0.75 * r)),
    ['backing', 'paused'].map((look) => path(look, live.filter(({ paused }) => paused), bars(0.45 * r))),
    path('violators', states.filter((dot) => violators.has(dot.name)), circle(Math.max(0.46 * gap, MIN_MARK_RADIUS))),
    gap >= MIN_NAMED_GAP && live.filter(({ paused }) => !paused).map(name),
  ];
};

/** The messages from which a node learned a rumor. */
const news = perRun(() => (sb.run.series.coverage?.rumors ?? []).flatMap(({ events }) => events).filter((event) => sb.cause[event] >= 0).sort((a, b) => a - b).map((event) => (
  { from: grid().byName.get(sb.run.nodes[sb.src[event]]), to: grid().byName.get(sb.run.nodes[sb.node[event]]), sent: sb.t[sb.cause[event]], arrived: sb.t[event] }
)).filter(({ from, to }) => from && to));

/** A line stays for a moment after its arrival, because a fast message would never be seen. */
const linesOfNews = () => {
  const since = sb.now - playground.beat() / 3;
  const lines = news().filter(({ sent, arrived }) => sent <= sb.now && arrived > since).map(({ from, to, sent, arrived }) => {
    const part = sb.now >= arrived ? 1 : (sb.now - sent) / (arrived - sent);
    return repeat([from], `l${part * (to.x - from.x)},${part * (to.y - from.y)}`);
  });
  return el('path', { class: 'news', d: lines.join('') });
};

const headline = () => {
  const latest = playground.rumors().at(-1);
  const total = (sb.run.series.coverage?.nodes ?? nodes().length).toLocaleString('en');
  const text = latest ? `“${sb.short(latest.rumor, 12)}” has reached ${latest.count.toLocaleString('en')} of ${total} nodes` : `${total} nodes, no rumor yet`;
  return el('text', { class: 'label', x: WIDTH / 2, y: -16 }, text);
};

// -- partitions ---------------------------------------------------------------------------------

/** Returns the dots outside a partition's largest side, and the border between neighbours on different sides. */
const outline = (cut) => {
  const { columns, gap, dots } = grid();
  const groups = cut.flat().map((names) => new Set(names));
  const sides = dots.map(({ name }) => groups.map((group) => Number(group.has(name))).join(''));
  const apart = [...Map.groupBy(dots, (_, at) => sides[at]).values()].sort((a, b) => b.length - a.length).slice(1).flat();
  const differs = (at, step) => at + step < dots.length && sides[at] !== sides[at + step];
  const right = repeat(dots.filter((_, at) => (at + 1) % columns && differs(at, 1)), `m${gap / 2},${-gap / 2}v${gap}`);
  return { apart, border: right + repeat(dots.filter((_, at) => differs(at, columns)), `m${-gap / 2},${gap / 2}h${gap}`) };
};

const outlines = perRun(() => new Map());
const partitions = () => sb.lasting().filter(({ cut }) => cut.length).map(({ index, cut }) => {
  if (!outlines().has(index)) outlines().set(index, { index, ...outline(cut) });
  return outlines().get(index);
});

const partitionLabel = ({ index, apart }, at, all) => {
  const { text, attributes } = playground.partitionLabel({ index });
  const onkeydown = (event) => {
    attributes.onkeydown?.(event);
    if (event.defaultPrevented) document.querySelector('.dots .cursor').focus(); // this button is about to go
  };
  const who = apart.length === 1 ? sb.short(apart[0].name, 9) : `${apart.length} nodes`;
  return el(
    'g', { class: 'pill', transform: `translate(${WIDTH / 2 + 212 * (at - (all.length - 1) / 2)},${HEIGHT + STRIP / 2})`, ...attributes, onkeydown },
    el('rect', { x: -102, y: -17, width: 204, height: 34, rx: 17 }), el('text', { y: 6 }, apart.length ? `${text}: ${who}` : text),
  );
};

// -- choosing a node ----------------------------------------------------------------------------

let chosen = 0; // the place of the dot that has the grid's one tab stop

const describe = ({ name }) => {
  const { up, paused } = sb.life(name, sb.cursor);
  const words = up ? [paused && 'paused', playground.view().node(name).lines[0] || 'no rumor'] : ['crashed'];
  return `${name}: ${words.filter(Boolean).join(', ')}`;
};

const choose = (at) => {
  if (grid().dots[at]) chosen = at;
  sb.draw();
  sb.drawNow(); // a menu opens beside the cursor
};

const openMenu = (element) => playground.marks.openMenu(element, playground.marks.nodeMenu(grid().dots[chosen].name));

const cursor = () => {
  const { columns, gap, dots } = grid();
  chosen = Math.min(chosen, dots.length - 1);
  const button = playground.marks.pressable('cursor', describe(dots[chosen]), openMenu);
  const onkeydown = (event) => {
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns }[event.key];
    if (!step) return button.onkeydown(event);
    event.preventDefault(); // or the run would step
    choose(chosen + step);
    return sb.say(describe(dots[chosen]));
  };
  return el('circle', { ...button, class: 'cursor', cx: dots[chosen].x, cy: dots[chosen].y, r: 0.42 * gap + 3, onkeydown });
};

/** A click goes to the nearest dot, since a dot may be smaller than a fingertip. */
const clickArea = () => el('path', {
  class: 'target', d: repeat(grid().dots, square(grid().gap / 2)),
  onclick: ({ currentTarget: { ownerSVGElement: svg }, clientX, clientY }) => {
    const point = new DOMPoint(clientX, clientY).matrixTransform(svg.getScreenCTM().inverse());
    const distances = grid().dots.map(({ x, y }) => Math.hypot(x - point.x, y - point.y));
    choose(distances.indexOf(Math.min(...distances)));
    openMenu(svg.querySelector('.cursor'));
  },
});

const draw = (svg) => {
  const [{ gap }, cuts] = [grid(), partitions()];
  svg.setAttribute('viewBox', `-10 ${-STRIP - 4} ${WIDTH + 20} ${HEIGHT + 2 * STRIP + 4}`);
  const sides = cuts.map(({ apart, border }) => [el('path', { class: 'apart', d: repeat(apart, square(gap / 2)) }), el('path', { class: 'border', d: border })]);
  const layers = [headline(), sides, linesOfNews(), nodeLayers(), clickArea(), cursor(), cuts.slice(-MAX_LABELS).map(partitionLabel)];
  sb.renew(svg, el('g', { class: 'dots', data: { key: 'dots' }, style: { '--gap': `${gap}px` } }, layers.map((layer) => el('g', {}, layer))));
};

playground.dots = {
  draw,
  position: (name) => [grid().byName.get(name).x, grid().byName.get(name).y],
  legend: [['● has the rumor', tone(1)], ['○ does not', 'muted'], ['✕ crashed', 'crash'], ['‖ paused', 'pause'], ['╱ brings news', 'muted']],
};
