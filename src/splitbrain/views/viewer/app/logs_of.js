// What the logs of all nodes hold after an event, how far they are committed, and what the leader
// knows of them. Any field of the type `Log` is a log; the marks need Raft's names of fields.

const ERAS = ['term', 'ballot', 'view', 'epoch', 'round'];
const WATCHED = 'raft_log'; // the log that `watch` reads from a script
const LOOKED_AT = 2000; // events of a run whose protocol nobody knows
let logs = new Map(); // by the name of a field that is a log: the nodes that have it
let chosen = null;
let placeholders = new Set(); // "index term" of the no-ops that stand for the entries of a scenario's initial logs

/** Whether a value of a trace is a `Log`. */
sb.isLog = (value) => value !== null && typeof value === 'object' && Array.isArray(value.entries) && typeof value.first === 'number';

sb.on('load', () => {
  const kept = new Map();
  const queues = new Map(); // volatile logs are, beside one that a crash leaves
  const note = (found, name, node) => found.set(name, [...(found.get(name) ?? []), node]);
  for (const [node, { fields, durable }] of Object.entries(sb.run.beginnings)) {
    for (const name of Object.keys(fields)) if (sb.isLog(fields[name]) || (name === 'log' && Array.isArray(fields.log))) note(name === 'log' || durable.includes(name) ? kept : queues, name, node);
  }
  const initial = Object.values(sb.run.beginnings).map(({ fields }) => fields.log).filter(sb.isLog);
  placeholders = new Set(initial.flatMap(({ first, entries }) => entries.flatMap((entry, place) => (entry?.command?.$ === 'Noop' ? `${first + place} ${entry.term}` : []))));
  logs = [kept, queues, written()].find(({ size }) => size) ?? kept;
  if (!logs.has(chosen)) chosen = logs.has('log') ? 'log' : ([...logs.keys()][0] ?? null);
});

/** The logs that steps write to, where it is not known how the nodes began. */
const written = () => {
  const found = new Map();
  for (let i = 0; i < Math.min(LOOKED_AT, sb.run.count) && !Object.keys(sb.run.beginnings).length; i += 1) {
    for (const [name, change] of Object.entries((sb.marks[i] & 1 && sb.event(i).delta) || {})) {
      if (change?.['~from'] !== undefined) found.set(name, (found.get(name) ?? new Set()).add(sb.event(i).node));
    }
  }
  return new Map([...found].map(([name, nodes]) => [name, [...nodes].sort((a, b) => sb.index(a) - sb.index(b))]));
};

/** The names of the fields that are logs. */
sb.logNames = () => [...logs.keys()];

/** Shows another of them. */
sb.chooseLog = (name) => {
  chosen = name;
  sb.draw();
};

/** Whether a field is the log of a Raft, to which `commit_index` refers. */
sb.isRaftLog = (name) => name === 'log' || name === WATCHED;

const held = (node, i) => (chosen === WATCHED ? lastRead(node, i) : (sb.state(node, i) ?? sb.stored(node, i))) ?? {};

/** Nobody knows what a script has on its disk, so its log stays as it was from a crash until its next start. */
const lastRead = (node, i) => {
  const lane = sb.lane(node);
  for (let place = sb.lastAtMost(lane, i); place >= 0; place -= 1) {
    if (sb.life(node, lane[place]).up && sb.kinds[sb.kind[lane[place]]] !== 'recover') return sb.state(node, lane[place]);
  }
  return sb.state(node, i);
};

const isSentinel = (entry) => entry === null || (entry?.term ?? entry?.[0]) === 0;
const tupleLog = (entries) => ({ first: 1, entries: isSentinel(entries[0]) ? entries.slice(1) : entries });
const logIn = (fields) => (sb.isLog(fields[chosen]) ? fields[chosen] : tupleLog(Array.isArray(fields[chosen]) ? fields[chosen] : []));
/** A protocol whose `commit_index` starts at -1 counts entries from 0. */
const fromOne = (index) => (Number.isInteger(index) ? index + (sb.run.beginnings[logs.get(chosen)[0]]?.fields.commit_index === -1 ? 1 : 0) : undefined);
const lastOf = ({ first, entries }) => first + entries.length - 1;
const at = ({ first, entries }, index) => entries[index - first];
const alike = (a, b, index) => at(a, index) === at(b, index) || JSON.stringify(at(a, index)) === JSON.stringify(at(b, index));

/**
 * The logs after event i: {name: of the field, rows: {node, role, words, last, next, match, cell(index)}, first, last:
 * indexes, changed: the first index that the event changed, or null}. Whether anything can be committed
 * (`commits`), entries have `terms`, a log is cut short (`compact`). `leader`: whose knowledge the marks
 * show; null for nobody's, undefined if the protocol or the lesson has none.
 */
sb.logsAt = (i) => {
  const nodes = logs.get(chosen);
  const states = nodes.map((node) => held(node, i));
  const leader = leaderOf(nodes, i);
  const knows = leader ? states[nodes.indexOf(leader)] : {};
  const change = changeBy(i);
  const told = (name) => states.some((fields) => name in fields);
  const commits = told('commit_index');
  const tracks = told('next_index') && ['next_index', 'match_index'].some(sb.speaksOf);
  // A tuple is in the order of the nodes, with or without the leader.
  const keyOf = (indexes, node) => (Array.isArray(indexes) ? nodes.filter((one) => indexes.length === nodes.length || one !== leader).indexOf(node) : node);
  const indexOf = (indexes, node) => fromOne(indexes?.[keyOf(indexes, node)]);
  const rows = nodes.map((node, place) => {
    const known = node === leader || !tracks ? {} : { match: indexOf(knows.match_index, node), next: indexOf(knows.next_index, node) };
    return rowOf(node, i, states[place], { ...known, commits }, change?.node === node ? change : null);
  });
  const first = Math.min(...rows.map(({ log }) => log.first));
  const last = Math.max(first, change?.until ?? 0, ...rows.map((row) => Math.max(row.last, Number.isInteger(row.next) ? row.next : 0)));
  return {
    name: chosen, rows: rows.map(({ log, ...row }) => row), first: first > 1 ? first - 1 : first, last, changed: change?.from ?? null,
    commits, terms: rows.some(({ log }) => eraOf(log.entries.at(-1))), compact: first > 1, leader: tracks ? leader : undefined,
  };
};

/** Who leads: the selected node if it does, else that of the latest term; null for nobody. */
const leaderOf = (nodes, i) => {
  const leading = nodes.filter((node) => sb.roleInMemory(node, i).role === 'leader');
  const selected = sb.run.nodes[sb.index(sb.selection?.node ?? -1)];
  return leading.includes(selected) ? selected : (leading.sort((a, b) => sb.roleInMemory(b, i).term - sb.roleInMemory(a, i).term)[0] ?? null);
};

const LIFE = new Set(['crash', 'recover']);

/** What event i changed in the log of its node: {node, before, from, until}; null for nothing. */
const changeBy = (i) => {
  const node = i < 0 ? undefined : sb.run.nodes[sb.node[i]];
  if (!logs.get(chosen).includes(node)) return null;
  const delta = sb.marks[i] & 1 ? sb.event(i).delta?.[chosen] : undefined;
  if (delta === undefined && !LIFE.has(sb.kinds[sb.kind[i]])) return null;
  const [before, log] = [logIn(held(node, i - 1)), logIn(held(node, i))];
  const until = Math.max(lastOf(before), lastOf(log));
  for (let from = Math.max(log.first, delta?.['~from'] ?? 0); from <= until; from += 1) if (!alike(before, log, from)) return { node, before, from, until };
  return null;
};

/** The entries that event i removed from the log of its node or overwrote there, as [index, words]. */
sb.entriesRemovedBy = (i) => {
  const change = changeBy(i);
  if (!change) return [];
  const removed = Array.from({ length: Math.max(0, lastOf(change.before) - change.from + 1) }, (_, place) => change.from + place);
  return removed.filter((index) => index >= change.before.first).map((index) => [index, cellOf(index, change.before, change.before, {}, {})]);
};

const rowOf = (node, i, fields, known, change) => {
  const log = logIn(fields);
  const { role, term, up, paused } = sb.roleInMemory(node, i);
  const words = !up ? 'down' : paused ? 'paused' : role === 'leader' ? `leads ${term ?? ''}` : term === null ? '' : `${sb.termWord()} ${term}`;
  const cell = (index) => cellOf(index, log, change?.before ?? log, fields, known);
  return { node, role: up ? (role ?? '') : 'down', words, log, last: lastOf(log), next: known.next, match: known.match, cell };
};

const cellOf = (index, log, before, { commit_index: commit, last_applied: applied }, { match, next, commits }) => {
  const known = index === next ? 'next' : index === match && index > 0 ? 'match' : '';
  if (index < log.first) return { kinds: ['snapshot'], title: '', color: null, text: index === log.first - 1 ? `to ${index}` : '', known, told: `entries up to ${log.first - 1} are in the snapshot` };
  const [value, old] = [at(log, index), at(before, index)];
  if (value === undefined && old === undefined) return known ? { known, told: `${index}: empty, ${known}` } : null;
  const change = value === undefined ? 'removed' : old === undefined ? 'added' : alike(before, log, index) ? '' : 'overwritten';
  const kinds = [index <= fromOne(commit) && 'committed', index <= fromOne(applied) && 'applied', change].filter(Boolean);
  const words = wordsOf(value ?? old);
  if (placeholders.has(`${index} ${words.title}`)) words.text = ''; // else it looks like a new leader's no-op
  const told = [`entry ${index}`, `${eraOf(value ?? old) ?? ''} ${words.title}`.trim(), words.text, ...kinds, known].filter(Boolean).join(', ');
  return { kinds: commits ? kinds : [...kinds, 'plain'], ...words, known, told, value: value ?? old };
};

const HUES = [0, 1, 2, 3, 4, 6, 7, 5]; // of terms that follow each other: far apart

const eraOf = (value) => ERAS.find((name) => value?.[name] !== undefined);

/** Of an entry: {title: its term, or else its kind, color, text: the command in a few words}. */
const wordsOf = (entry) => {
  const isPair = chosen === 'log' && Array.isArray(entry) && entry.length === 2 && Number.isInteger(entry[0]);
  const value = isPair ? { term: entry[0], command: entry[1] } : entry;
  const era = eraOf(value);
  const command = value?.command?.command ?? value?.command ?? value; // a client's request wraps its own
  const { $: kind, ...fields } = typeof command?.$ === 'string' ? command : { $: '', it: command };
  const [name, ...rest] = [kind.toLowerCase(), ...Object.values(fields).map((one) => (chosen === WATCHED ? one : sb.short(one, 20)))];
  if (era === undefined) return { title: name, color: null, text: rest.join(' ') };
  const title = sb.short(value[era], 12);
  const number = /\d+/.exec(title);
  return { era, title, color: number && HUES[(Number(number) + 7) % 8], text: [name, ...rest].filter(Boolean).join(' ') };
};

/** The event that wrote what a node holds at an index; -1 if it was there before all events. */
sb.wrote = (node, index) => {
  const lane = sb.lane(node);
  for (let place = sb.lastAtMost(lane, sb.cursor); place >= 0; place -= 1) {
    const i = lane[place];
    if (sb.marks[i] & 1 && sb.event(i).delta?.[chosen]?.['~from'] <= index) return i;
  }
  return -1;
};
