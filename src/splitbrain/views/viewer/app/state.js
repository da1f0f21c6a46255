// What a node's fields hold after an event, who leads, and who is up.

let lanes = []; // by node: its events, in order
let views = []; // by node: {at, role, term, leader}, each a list
let viewsInMemory = []; // the same, with the steps that a crash undid
let lives = []; // by node: {at, up, paused}, each a list

sb.on('load', () => {
  const many = sb.run.nodes.length;
  lanes = byNode(many);
  views = viewsOf(sb.run.leaders);
  viewsInMemory = sb.run.leaders_in_memory ? viewsOf(sb.run.leaders_in_memory) : views;
  lives = lanes.map((events, node) => life(events, sb.run.before?.[sb.run.nodes[node]]));
});

const viewsOf = (changes) => {
  const made = sb.run.nodes.map(() => ({ at: [], seen: [] }));
  for (const [at, node, role, term, leader] of changes) {
    const view = made[sb.run.nodes.indexOf(node)];
    view.at.push(at);
    view.seen.push({ role, term, leader });
  }
  return made;
};

const byNode = (many) => {
  const sizes = new Uint32Array(many);
  for (const node of sb.node) if (node >= 0) sizes[node] += 1;
  const made = Array.from(sizes, (size) => new Uint32Array(size));
  sizes.fill(0);
  sb.node.forEach((node, i) => {
    if (node >= 0) made[node][sizes[node]++] = i;
  });
  return made;
};

const life = (events, before) => {
  let { up, paused } = before ?? { up: false, paused: 0 };
  const found = before ? { at: [-1], up: [up], paused: [paused > 0] } : { at: [], up: [], paused: [] };
  for (const i of events) {
    const kind = sb.kinds[sb.kind[i]];
    if (!LIFE.has(kind)) continue;
    if (kind === 'pause') paused += 1;
    else if (kind === 'resume') paused = Math.max(0, paused - 1);
    else {
      up = kind !== 'crash' && kind !== 'leave';
      paused = 0;
    }
    found.at.push(i);
    found.up.push(up);
    found.paused.push(paused > 0);
  }
  return found;
};

const LIFE = new Set(['start', 'crash', 'recover', 'join', 'leave', 'pause', 'resume']);

/** The number of a node, given as a name or a number. */
sb.index = (node) => (typeof node === 'number' ? node : sb.run.nodes.indexOf(node));

/** The events at a node, in order. */
sb.lane = (node) => lanes[sb.index(node)] ?? new Uint32Array(0);

/** Whether a node is up and whether it is paused, after event i. */
sb.life = (node, i) => {
  const of = lives[sb.index(node)];
  const at = of ? sb.lastAtMost(of.at, i) : -1;
  return at < 0 ? { up: false, paused: false } : { up: of.up[at], paused: of.paused[at] };
};

/** When a node was down or stood still: ['crash'|'pause', from µs, until µs]. */
sb.lapses = (node) => {
  const of = lives[sb.index(node)];
  const found = [];
  of?.at.forEach((i, place) => {
    const kind = of.up[place] ? (of.paused[place] ? 'pause' : null) : 'crash';
    if (kind) found.push([kind, i < 0 ? sb.from_us : sb.t[i], place + 1 < of.at.length ? sb.t[of.at[place + 1]] : sb.run.end_us]);
  });
  return found;
};

/** What a node is, in which term, and whom it follows, after event i. */
sb.role = (node, i) => roleIn(views, node, i);

/** The same, counting the steps that a crash undid, as `sb.state` does. Show this beside a node's fields. */
sb.roleInMemory = (node, i) => roleIn(viewsInMemory, node, i);

const roleIn = (byNumber, node, i) => {
  const of = byNumber[sb.index(node)];
  const at = of ? sb.lastAtMost(of.at, i) : -1;
  const { up, paused } = sb.life(node, i);
  if (!up || at < 0) return { role: null, term: null, leader: null, up, paused };
  const { role, term, leader } = of.seen[at];
  return { role, term, leader: role === 'leader' ? sb.run.nodes[sb.index(node)] : leader, up, paused };
};

/** The events at which a node's role, term or leader changes. */
sb.roleChanges = (node) => views[sb.index(node)]?.at ?? [];

/** Whether a partition keeps messages from one node to another at a moment. */
sb.isCut = (src, dst, us = sb.now) =>
  sb.run.faults.some((fault) => fault.from_us <= us && us < (fault.until_us ?? Infinity) && fault.cut.some(([from, to]) => from.includes(src) && to.includes(dst)));

// -- fields -------------------------------------------------------------------------------------

const earlier = (number) => (sb.run.before?.[sb.run.nodes[number]] ? sb.bare(sb.run.before[sb.run.nodes[number]].fields) : first(number));
const first = (number) => sb.bare(sb.run.beginnings[sb.run.nodes[number]]?.fields);

const after = (number, before, i, event) => {
  const fields = event?.kind === 'recover' ? restarted(number, before) : event?.kind === 'join' ? first(number) : before;
  const changes = event?.delta;
  if (changes) for (const name of Object.keys(changes)) fields[name] = changed(fields[name], changes[name]);
  return fields;
};

const fields = sb.fold(earlier, after);

/** The fields of a node after event i; null while it is down or has not begun. */
sb.state = (node, i) => (sb.life(node, i).up ? fields(node, i) : null);

/** What a node that is down has on its disk after event i; null if nobody knows what is durable. */
sb.stored = (node, i) => {
  const durable = sb.run.beginnings[sb.run.nodes[sb.index(node)]]?.durable;
  const made = durable && fields(node, i);
  return durable ? sb.bare(Object.fromEntries(durable.map((name) => [name, made[name]]))) : null;
};

/** A crash leaves the durable fields. */
const restarted = (number, fields) => {
  const began = sb.run.beginnings[sb.run.nodes[number]];
  if (!began) return fields; // nobody knows what is durable
  const made = first(number);
  for (const name of began.durable) made[name] = fields[name];
  return made;
};

/** The new value, from the old one and what changed (sim/delta.py). */
const changed = (old, change) => {
  if (change === null || typeof change !== 'object' || Array.isArray(change)) return change;
  if (change['~fields']) {
    const made = sb.bare(old);
    for (const name of Object.keys(change['~fields'])) made[name] = changed(old?.[name], change['~fields'][name]);
    return made;
  }
  if (change['~set']) return changedMap(old, change);
  return '~from' in change ? new Log(old, change) : change;
};

const changedMap = (old, change) => {
  const made = sb.bare(old);
  for (const key of change['~del'] ?? []) delete made[key];
  for (const [key, part] of Object.entries(change['~set'])) made[key] = '=' in part ? part['='] : changed(old?.[key], part['~']);
  return made;
};

/** A log: `first` index and `entries`. Versions that only grow share one list. */
class Log {
  #list;
  #size;

  constructor(old, change) {
    this.first = change['~first'];
    const begin = old?.first ?? this.first;
    const keep = change['~from'] - begin;
    if (old instanceof Log && this.first === begin && keep === old.#list.length) {
      this.#list = old.#list;
    } else {
      this.#list = (old?.entries ?? []).slice(Math.max(0, this.first - begin), Math.max(0, keep));
    }
    for (const entry of change['~entries']) this.#list.push(entry);
    this.#size = this.#list.length;
  }

  get entries() {
    return this.#size === this.#list.length ? this.#list : this.#list.slice(0, this.#size);
  }

  toJSON() {
    return { first: this.first, entries: this.entries };
  }
}
