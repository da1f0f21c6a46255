// What the playground shows of each core protocol. A view has:
//   node(name): {lines, tone, badge}     message(value): {tone, hollow, label}     timers: those drawn as an arc
//   state(): the panel beside the picture     request(name): [label, action]     narration(): further lines
// A tone is the name of a colour.

const { el } = sb;
const { nodes, setting } = sb.playground;
const fields = (name, i = sb.cursor) => sb.state(name, i) ?? {};
const tone = (number) => `text/${[0, 2, 3, 4, 1, 6][number % 6]}`;

/** Returns a function that computes its value once for each loaded run. */
const perRun = (compute) => {
  let [run, value] = [null, null];
  return () => {
    if (run !== sb.run) [run, value] = [sb.run, compute()];
    return value;
  };
};

/** Returns the events whose trace line has the given JSON key. */
const eventsWith = (key) => Array.from(sb.t.keys()).filter((i) => sb.raw(i).includes(`"${key}":`)).map(sb.event);

const table = (heads, rows) => el(
  'table', {}, el('tr', {}, el('td'), heads.map((head) => el('th', {}, head))),
  rows.map(([head, cells]) => el('tr', {}, el('th', {}, head), cells.map((one) => el('td', {}, one)))),
);
const cell = (look, color, main, detail, style = {}) => el('div', { class: `cell ${look}`, style: { color: sb.color(color), ...style } }, el('b', {}, main), el('small', {}, detail));

/** Draws curves over a sliding window of time, on bands for the faults. `curves(from)` gives [label, tone, points]. */
const chart = ({ span, ticks, threshold, curves }) => {
  const from = Math.max(0, sb.now - span);
  const x = (us) => 36 + (450 * (Math.max(from, Math.min(us ?? Infinity, sb.now)) - from)) / span;
  const y = (value) => 235 - 190 * Math.min(1, value / ticks.at(-1));
  const tick = (value) => `${threshold && value === ticks.at(-1) ? '≥' : ''}${value}`; // φ has no upper bound
  const bands = [
    ...nodes().flatMap((name) => sb.lapses(name).map(([kind, start, end]) => [`${name} ${kind === 'crash' ? 'crashed' : 'paused'}`, start, end])),
    ...sb.run.faults.filter(({ cut }) => cut.length).map((fault) => ['partition', fault.from_us, fault.until_us]),
  ].filter(([, start, end]) => x(start) < x(end)).sort((a, b) => a[1] - b[1]);
  const times = Array.from({ length: 4 }, (_, at) => (Math.ceil((4 * from) / span) + at) * (span / 4));
  let free = -Infinity; // keeps the curves' labels apart
  const labelled = curves(from).filter(([, , points]) => points.length).sort((a, b) => a[2].at(-1)[1] - b[2].at(-1)[1]);
  return el(
    'svg', { class: 'chart', viewBox: '0 0 530 260', role: 'img', 'aria-label': 'Chart' },
    el('g', { class: 'bands' }, bands.map(([, start, end]) => el('rect', { x: x(start), y: 45, width: x(end) - x(start), height: 190 }))),
    bands.slice(-2).reverse().map(([text, start], at) => el('text', { class: 'band', x: Math.min(385, x(start)), y: 38 - 19 * at }, text)),
    ticks.map((value) => [el('path', { class: 'grid', d: `M36,${y(value)}h450` }), el('text', { x: 33, y: y(value) + 5, 'text-anchor': 'end' }, tick(value))]),
    times.map((us) => el('text', { x: 36 + (450 * (us - from)) / span, y: 256, 'text-anchor': 'middle' }, sb.time(us, 0))),
    threshold && el('g', { class: 'threshold' }, el('path', { d: `M36,${y(threshold)}h450` }), el('text', { x: 42, y: y(threshold) - 7 }, `threshold ${threshold}`)),
    labelled.map(([label, color, points]) => {
      free = Math.max(free + 16, -y(points.at(-1)[1]));
      return el('g', { class: 'curve', style: { color: sb.color(color) } }, el('polyline', { points: points.map(([us, value]) => [x(us), y(value)]).join(' ') }), el('text', { x: x(sb.now) + 7, y: 3 - free }, label));
    }),
  );
};

// -- failure detectors --------------------------------------------------------------------------

const suspects = (monitor, peer) => fields(monitor).suspected?.some?.(([, name]) => name === peer);
const estimator = (name, monitor, peer, i) => {
  const all = fields(monitor, i).watched?.[peer]?.estimators ?? {};
  return all[name] ?? Object.values(all)[0];
};
const suspectedBy = (peer) => {
  const monitors = nodes().filter((monitor) => suspects(monitor, peer));
  return monitors.length > 0 && `suspected by ${monitors.length === nodes().length - 1 ? 'all' : monitors.join(', ')}`;
};

const detector = {
  timers: ['BeatDue'],
  legend: [['● heartbeat', 'accent'], ['⇢ suspects', 'fail'], ['◠ next heartbeat', 'muted']],
  message: () => ({ tone: 'accent' }),
  suspicions: () => nodes().flatMap((monitor) => nodes().filter((peer) => suspects(monitor, peer)).map((peer) => [monitor, peer])),
};

const silence = (monitor, peer) => {
  const watch = estimator('fixed', monitor, peer);
  if (!watch) return monitor !== peer && cell('', 'muted', null, 'crashed');
  const us = sb.now - watch.last_us;
  const detail = watch.last_us === null ? 'not heard yet' : `silent ${sb.time(us, 1)}`;
  if (suspects(monitor, peer)) return cell('solid', 'fail', 'suspects', detail);
  if (sb.life(monitor, sb.cursor).paused) return cell('', 'muted', null, 'paused');
  return cell('meter', 'ink', 'trusts', detail, { '--part': `${watch.last_us === null ? 0 : (100 * us) / watch.timeout_us}%` });
};

const heartbeat = {
  ...detector,
  title: 'Who suspects whom',
  note: 'A node suspects a peer that is silent for the whole timeout.',
  suggestion: 'Crash a node, or only pause it. Can the others tell the difference?',
  node: (name) => ({ lines: ['alive'], badge: suspectedBy(name) }),
  state: () => table(nodes().map((peer) => `about ${peer}`), nodes().map((monitor) => [monitor, nodes().map((peer) => silence(monitor, peer))])),
};

const ERFC = [0.17087277, -0.82215223, 1.48851587, -1.13520398, 0.27886807, -0.18628806, 0.09678418, 0.37409196, 1.00002368, -1.26551223];

/** Returns -log10 of the normal distribution's upper tail, by `erfcc` of Numerical Recipes (§6.2). */
const normalPhi = (y) => {
  const t = 1 / (1 + Math.abs(y) / Math.sqrt(8));
  const logTail = Math.log(t / 2) - (y * y) / 2 + ERFC.reduce((sum, factor) => sum * t + factor);
  return Math.abs(y < 0 ? Math.log1p(-Math.exp(logTail)) : logTail) * Math.LOG10E;
};

/** Evaluates φ from an estimator's recorded state, as `PhiAccrual.phi` does; null if there is none. */
const phi = (watch, us) => {
  if (!watch?.window) return null;
  const { window: { count, total, squares }, options } = watch;
  if (!count) return options.undefined === 'dead' ? options.threshold : 0;
  const mean = (total + options.prior_weight * options.prior_us) / (count + options.prior_weight);
  const deviation = Math.max(1, options.min_std_us, Math.sqrt(Math.max(0, squares / count - (total / count) ** 2)));
  const [ratio, y] = [(us - watch.last_us) / mean, (us - watch.last_us - mean - options.acceptable_pause_us) / deviation];
  const logistic = Math.log10(1 + Math.exp(Math.min(700, y * (1.5976 + 0.070566 * y * y))));
  return { logistic, normal: normalPhi(y), exponential: ratio * Math.LOG10E, ratio }[options.form];
};

const watches = perRun(() => new Map()); // by event of the first node: its estimators afterwards
const phiCurve = (peer, from) => {
  const lane = sb.lane(nodes()[0]);
  const times = Array.from({ length: Math.floor((sb.now - from) / 5e4) }, (_, at) => (Math.ceil(from / 5e4) + at) * 5e4);
  const points = [...times, sb.now].map((us) => {
    const i = lane[sb.lastAtMost(lane, sb.lastAtMost(sb.t, us))];
    if (!watches().has(i)) watches().set(i, Object.fromEntries(nodes().map((name) => [name, estimator('phi', nodes()[0], name, i)])));
    return [us, phi(watches().get(i)[peer], us)];
  });
  return points.slice(points.findLastIndex(([, level]) => level === null) + 1); // a crash erases the observer's levels
};

const phiAccrual = {
  ...detector,
  title: 'Suspicion level φ, as n1 sees it',
  note: 'φ rises during silence. Above the threshold, n1 suspects the node.',
  suggestion: 'Pause a node until it is suspected, and resume it. Then raise the threshold.',
  node: (name) => {
    const level = phi(estimator('phi', nodes()[0], name), sb.now);
    const seen = name === nodes()[0] ? { lines: ['observer'], tone: 'accent' } : { lines: ['alive', level !== null && (level > 99 ? 'φ > 99' : `φ = ${level.toFixed(1)}`)] };
    return { ...seen, badge: suspectedBy(name) };
  },
  state: () => {
    const threshold = setting('parameters.detectors.phi.threshold');
    const top = Math.max(12, 1.5 * threshold);
    return chart({ span: 12e6, ticks: [0, top / 3, (2 * top) / 3, top], threshold, curves: (from) => nodes().slice(1).map((peer, at) => [peer, tone(at + 1), phiCurve(peer, from)]) });
  },
};

// -- gossip -------------------------------------------------------------------------------------

const rumors = () => (sb.run.series.coverage?.rumors ?? []).map((one, at) => ({ ...one, tone: tone(at + 1), count: sb.lastAtMost(one.t, sb.now) + 1 })).filter(({ count }) => count);
const rumorName = (number) => String.fromCharCode(65 + (number % 26)) + (Math.floor(number / 26) || '');

const gossip = {
  title: 'How many nodes have the rumor',
  note: 'Push: a node tells random partners. Pull: it asks them.',
  suggestion: 'Click a node and start a rumor.',
  timers: ['CycleDue'],
  legend: [['● carries a rumor', tone(1)], ['○ carries none', 'muted'], ['◠ next round', 'muted']],
  request: (node) => ['Start a rumor', { invoke: 'Publish', node, with: { rumor: rumorName(rumors().length) } }],
  node: (name) => {
    const known = rumors().filter((one) => one.nodes.slice(0, one.count).includes(name));
    return { lines: [`${known.length === 1 ? 'has ' : ''}${known.slice(-3).map(({ rumor }) => rumor).join(' ')}`], tone: known.at(-1)?.tone };
  },
  message: (value) => {
    const latest = rumors().findLast(({ rumor }) => value.rumors?.includes(rumor));
    return { tone: latest?.tone ?? 'muted', hollow: !latest };
  },
  state: () => chart({
    span: 40e6, ticks: [0, Math.round(nodes().length / 2), nodes().length],
    curves: (from) => rumors().slice(-3).map(({ rumor, tone: color, t, count }) => {
      const steps = [...t.slice(0, count).flatMap((us, at) => [[us, at], [us, at + 1]]), [sb.now, count]];
      return [rumor, color, steps.slice(Math.max(0, steps.findLastIndex(([us]) => us < from)))];
    }),
  }),
};

// -- Raft ---------------------------------------------------------------------------------------

const LOG_COLUMNS = 6;
const entryText = ({ text }) => text.replace('noop', 'no-op').replace(/^put (\S+) /, '$1=');
const writeText = (command) => (command?.$ === 'Put' ? `${command.key}=${command.value}` : null);
const requests = perRun(() => eventsWith('operation').filter(({ kind }) => kind === 'operation'));
const replies = perRun(() => eventsWith('reply').flatMap(({ t, effects }) => effects.filter((one) => 'reply' in one).map((one) => ({ ...one, t }))));

/** Lists the entries that nodes removed from their logs: {us, node, index, old}. */
const overwrites = perRun(() => eventsWith('~from').filter(({ delta }) => delta.log).flatMap(({ id, t: us, node, delta }) => {
  const { cell: before, last } = sb.logsAt(id - 1).rows.find((row) => row.node === node);
  const from = delta.log['~from'];
  return Array.from({ length: Math.max(0, last - from + 1) }, (_, at) => ({ us, node, index: from + at, old: before(from + at) }));
}));
const overwritten = () => overwrites().filter(({ us }) => us <= sb.now);

const logCell = (row, index) => {
  const entry = index <= row.last && row.cell(index);
  const old = overwritten().findLast((one) => one.node === row.node && one.index === index)?.old;
  const was = old && el('span', { class: 'old' }, `was ${entryText(old)}`);
  if (!entry) return cell('', 'faint', null, was);
  return cell(entry.kinds.includes('committed') ? 'solid' : 'open', tone(entry.title), entryText(entry), was ?? `term ${entry.title}`);
};

const requestLine = ({ t: us, node, operation, value }) => {
  const reply = replies().find((one) => one.reply === operation && one.t <= sb.now);
  const outcome = !reply ? '' : reply.outcome === 'ok' ? ': committed' : { timeout: ': no answer', 'not-leader': ': refused, not the leader' }[reply.value] ?? `: ${reply.value}`;
  const server = nodes()[(node.slice(1) - 1) % nodes().length];
  return { us, text: `a client asks ${server} ${writeText(value) ? `to write ${writeText(value)}` : `for a ${value.$}`}${outcome}` };
};

const overwriteLine = (same) => {
  const unique = (of) => [...new Set(same.map(of))].sort().join(', ');
  return { us: same[0].us, kind: 'loss', text: `${unique(({ old }) => entryText(old))} of term ${same[0].old.title} is overwritten at ${unique(({ node }) => node)}` };
};

const raft = {
  title: 'Logs',
  note: 'Solid: committed. Dashed: not known to be committed.',
  suggestion: 'Whose election timeout will run out first?',
  timers: ['ElectionTimeout'],
  legend: [['● append entries', 'accent'], ['● vote request', 'fail'], ['○ reply', 'muted'], ['◠ election timeout', 'muted']],
  request: (name) => ['Request', { client: `c${nodes().indexOf(name) + 1}`, put: ['x', requests().filter(({ t }) => t <= sb.now).length + 1] }],
  node: (name) => {
    const { role, term } = sb.role(name, sb.cursor);
    return { lines: [(role ?? 'follower').replace('_', '-'), `term ${term ?? 0}`], tone: role === 'leader' ? tone(term) : role?.endsWith('candidate') ? 'crash' : null };
  },
  message: ({ $: type, entries, command }) => ({
    tone: type.includes('Vote') ? 'fail' : type.startsWith('Append') ? 'accent' : 'ink', hollow: /Reply|Response/.test(type),
    label: writeText(command ?? entries?.at(-1)?.command.command),
  }),
  state: () => {
    const { rows } = sb.logsAt(sb.cursor);
    const first = Math.max(1, ...rows.map(({ last }) => last - LOG_COLUMNS + 1));
    const indexes = Array.from({ length: LOG_COLUMNS }, (_, at) => first + at);
    return table(indexes.map(String), rows.map((row) => [[row.node, el('small', {}, { leader: 'leader', down: 'crashed' }[row.role])], indexes.map((index) => logCell(row, index))]));
  },
  narration: () => [...requests().map(requestLine), ...[...Map.groupBy(overwritten(), ({ old }) => old.title).values()].map(overwriteLine)],
};

// -- two-phase commit ---------------------------------------------------------------------------

const observations = perRun(() => eventsWith('observe').flatMap(({ t, node, effects }) => effects.filter(({ observe }) => observe?.tx).map(({ observe }) => ({ ...observe, tx: String(observe.tx), t, node }))));
const observed = (kind) => observations().filter(({ $, t }) => $ === kind && t <= sb.now);
const txName = (tx) => `T${observed('Began').findIndex((one) => one.tx === String(tx)) + 1}`;
const locks = (name) => Object.values(fields(name).prepared ?? {}).map(({ tx, coordinator, writes }) => ({ tx: String(tx), coordinator, keys: writes.map(([key]) => key.split('/').at(-1)).join(', ') }));

/** Returns a node's part in a transaction as {part, outcome, color}, or null if it has none yet. */
const standing = (name, { tx, node: coordinator }) => {
  const [vote, decision] = ['Voted', 'Decided'].map((kind) => observed(kind).findLast((one) => one.tx === tx && one.node === name));
  const part = vote ? `voted ${vote.yes ? 'yes' : 'no'}` : name === coordinator ? 'coordinates' : '';
  if (locks(name).some((one) => one.tx === tx) || (vote?.yes && !decision)) return { part, outcome: 'in doubt', color: 'fail' };
  if (decision || vote) return decision?.commit ? { part, outcome: 'commit', color: 'ok' } : { part, outcome: 'abort', color: 'crash' };
  const forgot = sb.lapses(name).some(([kind, from]) => kind === 'crash' && from <= sb.now && from > observed('Began').find((one) => one.tx === tx).t);
  return part ? { part, outcome: forgot ? 'undecided' : 'waiting' } : null;
};

const shards = () => setting('parameters.shards') ?? nodes();
const commitRole = (name) => (shards().includes(name) ? 'participant' : 'coordinator');

const twoPhaseCommit = {
  title: 'Transactions',
  note: 'In doubt: it voted yes, so it may neither commit nor abort alone.',
  suggestion: 'Click n1 and begin a transaction. What if n1 crashes while the votes are in flight?',
  timers: ['VotesDue', 'StillInDoubt', 'AcksDue'],
  legend: [['● prepare', 'accent'], ['○ vote, ack', 'muted'], ['● decision', 'ok'], ['● asks for the decision', 'fail'], ['◠ timeout', 'muted']],
  role: commitRole,
  request: (node) => ['Begin a transaction', { invoke: 'Transact', node, with: { add: Object.fromEntries(shards().map((shard, at) => [`${shard}/${'xyz'[at % 3]}`, 1])) } }],
  node: (name) => {
    const [lock] = locks(name);
    if (!lock) return { lines: [commitRole(name)] };
    const blocked = !sb.life(lock.coordinator, sb.cursor).up || sb.isCut(lock.coordinator, name);
    return { lines: ['voted yes', 'in doubt'], tone: 'fail', badge: `${blocked ? 'blocked, ' : ''}${lock.keys} is locked` };
  },
  narration: () => observed('Began').map(({ t: us, node, tx }) => ({ us, text: `${node} begins ${txName(tx)} and asks for votes` })),
  message: ({ $: type, tx, yes, commit }) => ({
    Prepare: { tone: 'accent', label: 'prepare' }, Vote: { tone: 'muted', hollow: true, label: yes ? 'yes' : 'no' },
    Decide: { tone: 'ok', label: commit ? 'commit' : 'abort' }, Inquire: { tone: 'fail', label: `${txName(tx)}?` },
  }[type] ?? { tone: 'muted', hollow: true, label: 'ack' }),
  state: () => table(nodes(), [
    ...Array.from({ length: 3 }, (_, at) => observed('Began').slice(-3)[at]).map((began) => [began && txName(began.tx), nodes().map((name) => {
      const { part, outcome, color } = (began && standing(name, began)) ?? {};
      return cell(color ? 'solid' : '', color ?? (outcome ? 'ink' : 'faint'), outcome, part);
    })]),
    ['Locks', nodes().map((name) => el('b', { class: 'wrong' }, locks(name).map(({ tx, keys }) => `${keys}, by ${txName(tx)}`).join('; ')))],
  ]),
};

sb.playgroundViews = { heartbeat, 'phi-accrual': phiAccrual, gossip, raft, 'two-phase-commit': twoPhaseCommit };
