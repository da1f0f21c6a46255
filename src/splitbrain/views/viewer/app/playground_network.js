// The picture's geometry: where nodes and clients stand, the links between them, and partitions.

const { el, playground } = sb;
const { nodes } = playground;
const FULL_RADIUS = 62;
const CLIENT_RADIUS = 19;
const MAX_NAMED_CLIENTS = 12;
const NODE_GAP = 14; // between a node's edge and the end of a message's way

const radius = () => Math.min(FULL_RADIUS, 430 / nodes().length);
const isWide = () => !sb.narrow.matches && innerWidth > 1.55 * innerHeight;
const isPair = () => Boolean(sb.run.comparison_of_detectors); // two nodes beside a large chart
const reach = () => (isPair() ? [190, 60] : [(isWide() ? 317 : 267) - radius(), 267 - radius()]);

const onRing = (place, scale = 1) => {
  const angle = (2 * Math.PI * place) / nodes().length + (isPair() ? Math.PI / 2 : 0);
  return [scale * reach()[0] * Math.sin(angle), -scale * reach()[1] * Math.cos(angle)];
};

/** A pinned client is not drawn: it stands outside the picture, behind its only server. */
const clients = () => (playground.setting('traffic.pinned') ? [] : sb.run.nodes.filter((name) => !nodes().includes(name)));
const clientSpacing = () => Math.min(90, (2 * reach()[0]) / clients().length);
const ringBottom = () => Math.max(...nodes().map((_, at) => onRing(at)[1])) + radius() + 52;

const place = (name) => {
  if (nodes().includes(name)) return onRing(nodes().indexOf(name));
  const at = clients().indexOf(name);
  if (at >= 0) return [(at - (clients().length - 1) / 2) * clientSpacing(), ringBottom() + CLIENT_RADIUS];
  const server = sb.src[sb.lane(name).find((i) => sb.src[i] >= 0)] ?? sb.node[sb.src.indexOf(sb.index(name))];
  return onRing(nodes().indexOf(sb.run.nodes[server]), 1.9);
};

let placed = {}; // the positions are needed hundreds of times in each frame

const position = (name) => {
  if (placed.run !== sb.run) placed = { run: sb.run, positions: new Map() };
  if (!placed.positions.has(name)) placed.positions.set(name, place(name));
  return placed.positions.get(name);
};
addEventListener('resize', () => {
  placed = {};
  sb.draw();
});

/** Returns the point at `part` of the way between two nodes' edges, to the right of their link by `aside`. */
const between = (from, to, part, aside = 0) => {
  const [[x, y], [toX, toY]] = [position(from), position(to)];
  const length = Math.hypot(toX - x, toY - y) || 1;
  const [start, end] = [from, to].map((name) => (nodes().includes(name) ? radius() + NODE_GAP : CLIENT_RADIUS + 10));
  const [along, dx, dy] = [start + part * (length - start - end), (toX - x) / length, (toY - y) / length];
  return [x + along * dx - aside * dy, y + along * dy + aside * dx];
};

/** Returns a link's direction as the unit vector `heading`, and the distance `ahead` from `part` of the way to the receiver's edge. */
const heading = (from, to, part) => {
  const [[x, y], [toX, toY], [nowX, nowY], [endX, endY]] = [position(from), position(to), between(from, to, part), between(from, to, 1)];
  const length = Math.hypot(toX - x, toY - y) || 1;
  return { heading: [(toX - x) / length, (toY - y) / length], ahead: Math.hypot(endX - nowX, endY - nowY) + NODE_GAP };
};

/** Returns the hop {from, to, part} on which a message is. A routed one passes the nodes in between. */
const hop = ({ from, to, part }) => {
  const route = sb.run.network?.routes.find((path) => path[0] === from && path.at(-1) === to) ?? [from, to];
  const at = Math.min(route.length - 2, Math.floor(part * (route.length - 1)));
  return { from: route[at], to: route[at + 1], part: part * (route.length - 1) - at };
};

const viewBox = () => {
  if (isPair()) return '-280 -125 560 260';
  const width = reach()[0] + radius() + (nodes().length > 6 && isWide() ? 100 : 46);
  const bottom = Math.max(282, ringBottom() + (clients().length ? 2 * CLIENT_RADIUS + 12 : 0));
  return `${-width} -318 ${2 * width} ${318 + bottom}`;
};

const clientBoxes = () => clients().map((name) => {
  const half = Math.min(CLIENT_RADIUS, 0.4 * clientSpacing());
  const box = el('rect', { x: -half, y: -half, width: 2 * half, height: 2 * half, rx: half / 4 });
  return el('g', { class: 'client', transform: `translate(${position(name)})`, data: { key: name }, role: 'img', 'aria-label': `client ${name}` }, box, clients().length <= MAX_NAMED_CLIENTS && el('text', { y: 6 }, name));
});

// -- links and partitions -----------------------------------------------------------------------

const pairs = () => nodes().flatMap((from, at) => nodes().slice(at + 1).map((to) => [from, to]));

/** Whether the topology has a link in this direction. A twin has the links of its node. */
const isLinked = (...ends) => {
  const [from, to] = ends.map((name) => name.replace(/\.twin$/, ''));
  return sb.run.network?.links.some(([src, dst]) => src === from && dst === to) ?? true;
};

const arrowhead = (from, to) => el('path', { class: 'link sparse', d: `M${between(from, to, 0.88, -7)}L${between(from, to, 1)}L${between(from, to, 0.88, 7)}` });

/** Draws the topology's links, and a client's link while it carries one of `messages`. */
const links = (messages) => {
  const line = (from, to, look) => el('path', { class: `link ${look} ${sb.run.network ? 'sparse' : ''}`, d: `M${position(from)}L${position(to)}`, data: { key: `${from} ${to}` } });
  const fixed = pairs().map(([a, b]) => {
    const [forth, back] = [isLinked(a, b), isLinked(b, a)];
    if (!forth && !back) return null;
    return [line(a, b, sb.isCut(a, b) && sb.isCut(b, a) ? 'cut' : ''), !back && arrowhead(a, b), !forth && arrowhead(b, a)];
  });
  const calls = messages.filter(({ from, to }) => clients().includes(from) || clients().includes(to));
  return [fixed, calls.map(({ from, to }) => line(from, to, 'call'))];
};

/** Returns the sides of a partition that separates whole groups of nodes in both directions, or null. */
const sidesOf = ({ cut }) => {
  const blocks = (from, to) => cut.some(([senders, receivers]) => senders.includes(from) && receivers.includes(to));
  const sides = [...Map.groupBy(nodes(), (from) => nodes().filter((to) => !blocks(from, to)).join()).values()];
  const sideOf = (name) => sides.find((side) => side.includes(name));
  const isClean = nodes().every((from) => nodes().every((to) => blocks(from, to) === (sideOf(from) !== sideOf(to))));
  return isClean && sides.length > 1 ? sides : null;
};

/** Returns the places on the ring at which a side begins or ends. */
const gapsAround = (side) => {
  const inside = (at) => side.includes(nodes().at(at % nodes().length));
  return nodes().flatMap((_, at) => (inside(at) === inside(at + 1) ? [] : [at + 0.5]));
};

const curve = (side) => gapsAround(side).map((gap, at) => (at % 2 ? `Q0,0 ${onRing(gap, 0.9)}L${onRing(gap, 1.25)}` : `M${onRing(gap, 1.25)}L${onRing(gap, 0.9)}`)).join('');

/** Draws a closed direction as a line that ends at a bar before its receiver. */
const barrier = ([from, to]) => el('path', {
  class: 'barrier', data: { key: `${from} ${to}` },
  d: `M${between(from, to, 0.6, 9)}L${between(from, to, 0.85, 9)}M${between(from, to, 0.85, 0)}L${between(from, to, 0.85, 18)}`,
});

/** Returns places beside the closed links, those of the outermost link first. */
const besideLinks = (closed) => {
  const outermostFirst = (a, b) => Math.hypot(...b) - Math.hypot(...a);
  return closed.toSorted((a, b) => outermostFirst(between(...a, 0.5), between(...b, 0.5))).flatMap((ends) => (
    [1, -1].toSorted((a, b) => outermostFirst(between(...ends, 0.5, a), between(...ends, 0.5, b)))
      .flatMap((side) => [40, 55, 70, 85].map((aside) => between(...ends, 0.5, side * aside)))
  ));
};

/** Returns each active partition as {index, curves, barriers, places}, where `places` are those for its label, the best first. */
const partitions = () => {
  const drawn = [...nodes(), ...clients()];
  return sb.lasting().filter(({ cut }) => cut.length).map((fault) => {
    const sides = sidesOf(fault)?.sort((a, b) => a.length - b.length).slice(0, -1) ?? [];
    const closed = fault.cut.flatMap(([senders, receivers]) => senders.flatMap((from) => receivers.map((to) => [from, to])));
    const unmarked = closed.filter((ends) => ends.every((name) => drawn.includes(name)) && !(sides.length && ends.every((name) => nodes().includes(name))));
    const gaps = sides.length || unmarked.length ? sides.flatMap(gapsAround) : nodes().map((_, at) => at + 0.5);
    const onCurves = [1.28, 1.4, 0.55].flatMap((scale) => gaps.map((gap) => onRing(gap, scale))).map(([x, y]) => [x, Math.min(y, ringBottom() - 24)]);
    const places = [...onCurves, ...besideLinks(unmarked)];
    return { index: fault.index, curves: sides.map((side) => el('path', { class: 'partition', d: curve(side) })), barriers: unmarked.map(barrier), places };
  });
};

playground.network = { radius, reach, position, between, heading, hop, viewBox, clientBoxes, links, partitions };
