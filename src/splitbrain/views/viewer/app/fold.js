// Folding the events of a node into values (its fields, its timers), quickly at any event.

const EVERY = 256; // events of a node between two moments that are kept
const CONTENT = 1 | 8; // marks of events that change fields or timers
const parts = [];
let kept = new Map(); // by node: {event, values} after each EVERY of its events
let recent = new Map(); // by node: {last, values} of the events that were asked for last
const MOST = 4; // of them

// A live run's next version begins with the same events, so their moments stay.
sb.on('load', () => {
  kept = new Map([...kept].map(([node, moments]) => [node, moments.filter(({ event }) => event < sb.run.unchanged)]));
  recent = new Map();
});

/**
 * `first(node)` is the value before all events, `next(node, value, i, event)` the one after event i,
 * which it may make by changing `value` itself, though not what that holds. `event` is null if it
 * neither changed fields nor timers. Gives a function of a node and an event.
 */
sb.fold = (first, next) => {
  const place = parts.push({ first, next }) - 1;
  return (node, i) => walk(sb.index(node), i)[place];
};

const copied = (values) => values.map((value) => sb.bare(value));

const remember = (node, last, values) => recent.set(node, [{ last, values }, ...(recent.get(node) ?? [])].slice(0, MOST));

const walk = (node, i) => {
  const events = sb.lane(node);
  if (!kept.has(node)) kept.set(node, []);
  const moments = kept.get(node);
  const last = sb.lastAtMost(events, i);
  const known = (recent.get(node) ?? []).reduce((best, one) => (one.last <= last && one.last > (best?.last ?? -2) ? one : best), null);
  if (known?.last === last) return known.values;
  const block = Math.min(Math.floor((last + 1) / EVERY), moments.length);
  const near = known && known.last >= block * EVERY;
  const values = near ? copied(known.values) : block ? copied(moments[block - 1].values) : parts.map(({ first }) => first(node));
  for (let at = near ? known.last + 1 : block * EVERY; at <= last; at += 1) {
    if (at === last) remember(node, at - 1, copied(values)); // what a step changed is asked next
    const number = events[at];
    const event = sb.marks[number] & CONTENT || ALWAYS.has(sb.kinds[sb.kind[number]]) ? sb.parse(number) : null;
    for (let place = 0; place < parts.length; place += 1) values[place] = parts[place].next(node, values[place], number, event);
    if ((at + 1) % EVERY === 0) moments[(at + 1) / EVERY - 1] = { event: number, values: copied(values) };
  }
  remember(node, last, values);
  return values;
};

const ALWAYS = new Set(['timer', 'recover']);
