// The views of failure detectors, from Suspect and Trust: who suspects whom, and one node's φ or gossip table.

const { nodes, setting } = sb.playground;
const { perRun, kindOf, unwrap, nextTimer, sendingTimers, isQuietRunOf, ofKinds, shortName, tone, grid, cell, chart } = sb.viewParts;
const CHECKS = ['strong-completeness', 'eventual-strong-accuracy', 'eventually-perfect', 'strong-accuracy', 'timely-detection'];
const ROOMY = 5; // with more nodes, the matrix has marks instead of words
const MAX_ARROWS = 12; // more would hide the nodes; the badges still tell who is suspected
const MAX_NAMES = 8; // characters of monitors' names in a badge
const CURVE_POINTS = 240;

const series = () => sb.run.series.suspicion ?? { pairs: [], thresholds: {}, timeouts: {} };
const state = (name, event = sb.cursor) => sb.state(name, event) ?? {};

let chosen = ''; // the node whose φ or table the panel shows
const observer = () => (nodes().includes(chosen) ? chosen : (series().pairs.find(({ t }) => t.length)?.monitor ?? nodes()[0]));
const observe = (name) => {
  chosen = name;
  sb.draw();
};
sb.remember('observer', () => chosen, observe);

// -- suspicions ---------------------------------------------------------------------------------

const covers = ([from, until]) => from <= sb.now && (sb.now < until || until >= sb.run.end_us);
const latest = perRun(() => ({})); // every cell of the matrix asks for the same time
const suspicions = () => {
  if (latest().us !== sb.now) Object.assign(latest(), { us: sb.now, pairs: series().pairs.filter(({ suspected }) => suspected.some(covers)) });
  return latest().pairs;
};
const suspects = (monitor, peer) => suspicions().some((one) => one.monitor === monitor && one.peer === peer);

const arrows = () => {
  const pairs = [...Map.groupBy(suspicions(), ({ monitor, peer }) => `${monitor} ${peer}`).values()].map(([{ monitor, peer }]) => [monitor, peer]);
  return pairs.length > MAX_ARROWS ? [] : pairs.filter((pair) => pair.every((name) => nodes().includes(name)));
};

const suspectedBy = (peer) => {
  const found = suspicions().filter((one) => one.peer === peer);
  const monitors = nodes().filter((name) => found.some(({ monitor }) => monitor === name));
  if (!monitors.length) return null;
  const who = monitors.length === nodes().length - 1 ? 'all' : monitors.join(', ').length > MAX_NAMES ? monitors.length : monitors.join(', ');
  const detectors = new Set(found.map(({ detector }) => detector));
  const isOneOfSeveral = detectors.size === 1 && Object.keys(series().thresholds).length > 1;
  return `suspected by ${who}${isOneOfSeveral ? ` (${sb.short(found[0].detector, 10)})` : ''}`;
};

const suspectingDetectors = (peer) => {
  const names = suspicions().filter((one) => one.peer === peer).map(({ detector }) => detector);
  if (names.length > 1) return `suspected by ${names.length === 2 && sb.run.comparison_of_detectors.detectors.length === 2 ? 'both' : names.length}`;
  return names.length > 0 && `suspected by ${sb.short(names[0], 10)}`;
};

/** Returns 'crashed' or 'paused' if a node is not running. */
const stoppage = (name) => {
  const { up, paused } = sb.life(name, sb.cursor);
  if (!up) return 'crashed';
  return paused ? 'paused' : null;
};

/** Draws a monitor's opinion of a peer. The meter is the monitor's next timer that names the peer. */
const opinion = (monitor, peer, detail, roomy = true) => {
  const { up, paused } = sb.life(monitor, sb.cursor);
  if (!up) return cell('', 'faint'); // a word here would seem to be about the peer
  if (suspects(monitor, peer)) return cell('solid', 'fail', roomy ? 'suspects' : '✕', detail);
  if (paused) return cell('', 'muted', roomy ? 'trusts' : '✓');
  const timeout = sb.timers(monitor, sb.cursor).find(({ timer }) => Object.values(unwrap(timer) ?? {}).includes(peer));
  const part = timeout ? (sb.now - timeout.set_us) / (timeout.due_us - timeout.set_us || 1) : 0;
  return cell('meter', 'ink', roomy ? 'trusts' : '✓', detail, { style: { '--part': `${100 * part}%` } });
};

/** The times at which messages arrived, by receiver and sender. */
const arrivals = perRun(() => {
  const messages = Array.from(sb.t.keys()).filter((event) => kindOf(event) === 'message');
  return Map.groupBy(messages, (event) => `${sb.node[event]} ${sb.src[event]}`);
});

const silence = (monitor, peer) => {
  const events = arrivals().get(`${sb.index(monitor)} ${sb.index(peer)}`) ?? [];
  const last = events[sb.lastAtMost(events, sb.cursor)];
  return last === undefined ? 'not heard' : `silent ${sb.time(sb.now - sb.t[last], 1)}`;
};

/** The trace does not say who monitors whom, so a peer that is never heard or reported on is not shown as trusted. */
const hasContact = (monitor, peer) => arrivals().has(`${sb.index(monitor)} ${sb.index(peer)}`) || series().pairs.some((one) => one.monitor === monitor && one.peer === peer);

const matrix = () => {
  const [monitors, peers] = [ofKinds(series().pairs.map(({ monitor }) => monitor)), ofKinds(series().pairs.flatMap(({ monitor, peer }) => [monitor, peer]))];
  const isTight = sb.narrow.matches || monitors.some((name) => name.length > 4);
  const roomy = peers.length <= (isTight ? ROOMY - 1 : ROOMY);
  const one = (monitor, peer) => (hasContact(monitor, peer) || stoppage(monitor) === 'crashed' ? opinion(monitor, peer, roomy && silence(monitor, peer), roomy) : cell('', 'muted', null, roomy && 'no contact'));
  const head = (peer) => (roomy && peer.length <= 3 ? `about ${peer}` : shortName(peer, roomy ? 7 : 4));
  return grid(peers.map(head), monitors.map((monitor) => [monitor, peers.map((peer) => monitor !== peer && one(monitor, peer)), monitors.length <= ROOMY && stoppage(monitor)]), { compact: !roomy });
};

// -- φ ------------------------------------------------------------------------------------------

const ERFC = [0.17087277, -0.82215223, 1.48851587, -1.13520398, 0.27886807, -0.18628806, 0.09678418, 0.37409196, 1.00002368, -1.26551223];

/** Returns -log10 of the normal distribution's upper tail, by `erfcc` of Numerical Recipes (§6.2). */
const normalPhi = (y) => {
  const t = 1 / (1 + Math.abs(y) / Math.sqrt(8));
  const logTail = Math.log(t / 2) - (y * y) / 2 + ERFC.reduce((sum, factor) => sum * t + factor);
  return Math.abs(y < 0 ? Math.log1p(-Math.exp(logTail)) : logTail) * Math.LOG10E;
};

/** Evaluates φ from an estimator's recorded state, as `PhiAccrual.phi` does; null if there is none. */
const phi = (watch, us) => {
  if (!watch) return null;
  const { window: { count, total, squares }, options } = watch;
  if (!count) return options.undefined === 'dead' ? options.threshold : 0;
  const mean = (total + options.prior_weight * options.prior_us) / (count + options.prior_weight);
  const deviation = Math.max(1, options.min_std_us, Math.sqrt(Math.max(0, squares / count - (total / count) ** 2)));
  const [ratio, y] = [(us - watch.last_us) / mean, (us - watch.last_us - mean - options.acceptable_pause_us) / deviation];
  const logistic = Math.log10(1 + Math.exp(Math.min(700, y * (1.5976 + 0.070566 * y * y))));
  return { logistic, normal: normalPhi(y), exponential: ratio * Math.LOG10E, ratio }[options.form];
};

const phiEstimator = (watch) => Object.values(watch?.estimators ?? {}).find((one) => one?.window && one.options?.form);

/** Returns φ as evaluated from the recorded estimators. Their times are local, so the clocks must be exact. */
const evaluatedLevels = () => {
  const first = nodes().flatMap((name) => [0, -1].flatMap((end) => Object.values(state(name, sb.lane(name).at(end)).watched ?? {}))).map(phiEstimator).find(Boolean);
  if (!first || setting('clocks') || sb.kind.includes(sb.kinds.indexOf('clock'))) return null;
  const watched = new Map(); // by event: its node's estimators afterwards
  const level = (peer, us) => {
    const lane = sb.lane(observer());
    const event = lane[sb.lastAtMost(lane, sb.lastAtMost(sb.t, us))] ?? -1;
    if (!watched.has(event)) watched.set(event, state(observer(), event).watched);
    return phi(phiEstimator(watched.get(event)?.[peer]), us);
  };
  return { level, threshold: first.options.threshold };
};

/** Returns φ as the SuspicionLevel observations of the first detector that is no fixed timeout give it. */
const sampledLevels = () => {
  const detector = series().pairs.find((one) => one.t.length && !(one.detector in series().timeouts))?.detector;
  if (detector === undefined) return null;
  const samples = new Map(series().pairs.filter((one) => one.detector === detector).map(({ monitor, peer, t, milli }) => {
    let us = 0;
    return [`${monitor} ${peer}`, { times: t.map((step) => (us += step)), milli }];
  }));
  const level = (peer, us) => {
    const { times = [], milli } = samples.get(`${observer()} ${peer}`) ?? {};
    const at = sb.lastAtMost(times, us);
    return at < 0 || !sb.life(observer(), sb.lastAtMost(sb.t, us)).up ? null : milli[at] / 1000;
  };
  return { level, threshold: sb.run.header.parameters?.detectors ? series().thresholds[detector] : undefined };
};

const phiText = (value) => value !== null && (value > 99 ? 'φ > 99' : `φ = ${value.toFixed(1)}`);

/** Returns how the observer sees a node: with its φ, if the run has levels. */
const observedNode = (name, level) => {
  if (name === observer()) return { lines: ['observer'], tone: 'accent', badge: suspectedBy(name) };
  return { lines: [level && phiText(level(name, sb.now))], badge: suspectedBy(name) };
};

const accrual = ({ level, threshold }) => ({
  get title() { return `Suspicion level φ, as ${observer()} sees it`; },
  note: 'φ rises during silence. Above the threshold, the node is suspected.',
  suggestion: 'Pause a node until it is suspected, and resume it. Then raise the threshold, or the jitter.',
  choices: (name) => [name !== observer() && ['Show its φ', () => observe(name)]],
  node: (name) => observedNode(name, level),
  state: () => {
    const top = Math.max(12, 1.5 * (threshold ?? 0));
    const curve = (peer, from, step) => {
      const times = Array.from({ length: Math.floor((sb.now - from) / step) }, (_, at) => (Math.ceil(from / step) + at) * step);
      const points = [...times, sb.now].map((us) => [us, level(peer, us)]);
      return points.slice(points.findLastIndex(([, value]) => value === null) + 1); // a crash erases the observer's levels
    };
    const curves = (from, span) => nodes().map((peer, at) => [peer, tone(at), curve(peer, from, span / CURVE_POINTS)]);
    return chart({ maxSpan: 12e6, ticks: [0, top / 3, (2 * top) / 3, top], threshold, curves });
  },
});

// -- a gossip table -----------------------------------------------------------------------------

/** Only the bundled protocol is known to count heartbeats in its `table`. */
const countsHeartbeats = () => sb.playground.setting('protocol') === 'gossip-heartbeat';

/** Returns the field `table`, a Map or pairs, as a Map. */
const tableOf = ({ table }) => new Map(Array.isArray(table) ? table.filter(Array.isArray) : Object.entries(table ?? {}));

/** By node: for each member, the events that changed its entry, among the events that have been `read`. */
const histories = perRun(() => new Map(nodes().map((name) => [name, { read: 0, entries: new Map(), changes: new Map() }])));

const lastChange = (name, member) => {
  const [known, lane] = [histories().get(name), sb.lane(name)];
  for (; lane[known.read] <= sb.cursor; known.read += 1) {
    const entries = new Map([...tableOf(state(name, lane[known.read]))].map(([key, entry]) => [key, JSON.stringify(entry)]));
    for (const [key, entry] of entries) {
      if (!known.changes.has(key)) known.changes.set(key, []);
      if (entry !== known.entries.get(key)) known.changes.get(key).push(lane[known.read]);
    }
    known.entries = entries;
  }
  const events = known.changes.get(member);
  return events[sb.lastAtMost(events, sb.cursor)];
};

/** Returns an entry's [count, remark]. A node with a `generation` keeps (generation, heartbeats), and counts anew after a restart. */
const counterWords = (entry) => {
  const hasGenerations = countsHeartbeats() && nodes().some((name) => 'generation' in sb.viewParts.fields(name));
  if (!hasGenerations || entry?.length !== 2 || !entry.every?.(Number.isInteger)) return [sb.short(entry, 16), null];
  const [generation, heartbeats] = entry;
  return [String(heartbeats), generation > 1 ? `generation ${generation}` : null];
};

/** Lists the table in a message as the panel does, by member. */
const tableFields = (value) => {
  const entries = [...tableOf(value ?? {})].map(([member, entry]) => {
    const [count, remark] = counterWords(entry);
    return remark ? `${member}: ${count} (${remark})` : `${member}: ${count}`;
  });
  return entries.length ? { fields: { table: entries.join(', ') } } : {};
};

const tableRow = (member) => {
  if (stoppage(observer()) === 'crashed') return [cell('', 'faint'), cell('', 'faint'), cell('', 'faint')];
  const entry = tableOf(state(observer())).get(member);
  if (entry === undefined) return [cell('', 'muted', null, 'no entry'), cell('', 'faint'), opinion(observer(), member)];
  const event = lastChange(observer(), member);
  const source = sb.run.nodes[sb.src[event]];
  const rose = cell('', 'ink', `${sb.time(sb.now - sb.t[event], 1)} ago`, source && `via ${source}`);
  return [cell('', 'ink', ...counterWords(entry)), rose, opinion(observer(), member)];
};

const gossipTable = (levels) => ({
  get title() { return [`The table of ${observer()}`, stoppage(observer())].filter(Boolean).join(', '); },
  note: countsHeartbeats() ? 'A counter that rises is a heartbeat, whoever relays it.' : "Each row is a member's entry in the field table.",
  suggestion: `Crash a node, and watch its ${countsHeartbeats() ? 'counter stand still' : 'entry'}.`,
  message: tableFields,
  choices: (name) => [name !== observer() && ['Show its table', () => observe(name)]],
  node: (name) => observedNode(name, levels?.level),
  state: () => grid([...(countsHeartbeats() ? ['counter', 'last rose'] : ['entry', 'last changed']), 'opinion'], nodes().filter((name) => name !== observer()).map((member) => [member, tableRow(member)])),
});

/** Returns whether the nodes have a field `table` with an entry for each member, and not some other table. */
const keepsTables = () => {
  const tables = nodes().map((name) => state(name, sb.lane(name).at(-1))).filter((last) => 'table' in last);
  const isByMember = (last) => nodes().some((member) => tableOf(last).has(member));
  return tables.some(isByMember) || (tables.length > 0 && tables.every(({ table }) => ['[]', '{}'].includes(JSON.stringify(table))));
};

const plain = () => ({
  title: 'Who suspects whom',
  note: 'A node suspects a peer that is silent for too long.',
  suggestion: 'Crash a node, or only pause it. Can the others tell the difference?',
  node: (name) => ({ lines: [], badge: suspectedBy(name) }),
  state: matrix,
});

sb.views.detector = () => {
  if (!series().pairs.length && !sb.run.comparison_of_detectors && !isQuietRunOf(...CHECKS)) return undefined;
  const levels = sampledLevels() ?? evaluatedLevels();
  const view = sb.views.comparison(suspectingDetectors) ?? (keepsTables() ? gossipTable(levels) : levels ? accrual(levels) : plain());
  if (series().left_out) view.note = `${series().left_out} pairs of nodes are omitted, because the run has too many samples.`;
  return Object.assign(view, {
    key: [['⇢ suspects', 'fail']],
    timerKey: 'next heartbeat',
    timer: view.timer ?? ((name) => nextTimer(name, sendingTimers())),
    suspicions: arrows,
  });
};
