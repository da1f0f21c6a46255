// Who believed that it leads, and the way from there to the events at which that began and ended.

const led = () => sb.run.series?.leaderships ?? [];
const holders = () => [...new Set(led().map(({ node }) => node))].sort((a, b) => sb.index(a) - sb.index(b));
let changes = null; // {event, text}, in their order

const GONE = new Set(['crash', 'leave']);

/** The event of a node at a moment that fits; -1 if the page does not hold it. */
const eventAt = (node, us, fits) => {
  const lane = sb.lane(node);
  for (let at = sb.lastAtMost(lane, sb.lastAtMost(sb.t, us)); at >= 0 && sb.t[lane[at]] === us; at -= 1) if (fits(sb.event(lane[at]), lane[at])) return lane[at];
  return -1;
};

const told = (name, term) => ({ effects = [] }) => effects.some(({ observe }) => observe?.$ === name && observe.term === term);
const leads = (node, i) => sb.role(node, i).role === 'leader';
const began = ({ node, term, from_us: us }) => eventAt(node, us, (event, i) => told('BecameLeader', term)(event) || (leads(node, i) && !leads(node, i - 1)));
const ended = ({ node, term, to_us: us, ended: how }) => (how ? eventAt(node, us, (event, i) => GONE.has(event.kind) || told('SteppedDown', term)(event) || (!leads(node, i) && leads(node, i - 1))) : -1);

sb.on('load', () => {
  changes = null;
});

const all = () => {
  changes ??= led()
    .flatMap((one) => [{ event: began(one), text: `${one.node} becomes leader in ${sb.termWord()} ${one.term}` }, { event: ended(one), text: `${one.node} no longer leads ${sb.termWord()} ${one.term}: ${one.ended}` }])
    .filter(({ event }) => event >= 0)
    .sort((a, b) => a.event - b.event);
  return changes;
};

const visit = (event) => {
  sb.visit(event);
  sb.say(all().find((one) => one.event === event).text);
};

const next = (way) => {
  const found = way > 0 ? all().find(({ event }) => event > sb.cursor) : all().findLast(({ event }) => event < sb.cursor);
  if (found) visit(found.event);
  else sb.say(way > 0 ? 'no later leader change' : 'no earlier leader change');
};

/** To where a leadership began; from there to where it ended. */
const pick = (us, part) => {
  const node = holders()[Math.floor(part * holders().length)];
  const near = (2 / sb.room()) * (sb.span.until_us - sb.span.from_us); // a short one is drawn two pixels wide
  const one = led().findLast((span) => span.node === node && span.from_us <= us + near && us <= span.to_us + near);
  const [first, last] = one ? [began(one), ended(one)] : [-1, -1];
  const event = (first < 0 || sb.cursor === first) && last >= 0 ? last : first;
  if (event >= 0) visit(event);
  return event >= 0;
};

const button = (label, way) => sb.el('button', { type: 'button', onclick: () => next(way) }, label);

sb.chart({
  title: () => 'Nodes acting as leader',
  has: () => led().length > 0,
  rows: () => holders().length,
  pick,
  tools: () => sb.el('span', {}, 'Leader change: ', button('previous', -1), ' ', button('next', 1)),
  draw: (pen, box) => {
    const nodes = holders();
    const high = (box.bottom - box.top) / nodes.length;
    for (const { term, node, from_us: from, to_us: until } of led()) {
      const [x, y] = [sb.x(from), box.top + nodes.indexOf(node) * high];
      const wide = Math.max(2, sb.x(until) - x);
      pen.fillStyle = sb.color(`owner/${node}`);
      pen.fillRect(x, y + 1, wide, high - 2);
      pen.font = sb.font(12, 600);
      const left = Math.max(x, sb.px(sb.gutter)) + 5;
      const text = sb.fitted(pen, `${node}, ${sb.termWord()} ${term}`, x + wide - left - 3);
      if (text) sb.write(pen, text, left, y + high / 2, { color: 'paper', weight: 600, base: 'middle' });
    }
  },
});

const hasLeaders = () => led().length > 0;
sb.action({ on: 'run', hidden: true, label: 'Next leader change', key: 'p', when: hasLeaders, run: () => next(1) });
sb.action({ on: 'run', hidden: true, label: 'Previous leader change', key: 'P', when: hasLeaders, run: () => next(-1) });
