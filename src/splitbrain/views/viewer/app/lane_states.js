// The protocol's state on the lanes: suspicions, doubt, rumors, and roles other than the leader's.

const d = sb.diagram;
const worded = (kind, text) => sb.run.words.states[kind].map((label) => label.replace('{}', () => text)); // views/diagram_labels.py
const KINDS = { // `texts` are the labels, of which the first that fits is written
  suspicion: { color: 'fail', sign: () => `red band: suspects${detectors().length > 1 ? ` (${detectors().join(', then ')})` : ''}`, texts: (peers, detector) => worded('suspicion', peers).map((text, at) => (at === 0 && detectors().length > 1 ? `${detector} ${text}` : text)) },
  doubt: { color: 'info', sign: () => 'yellow band: in doubt', texts: (names) => worded('doubt', names).slice(sb.isLesson() ? 1 : 0) },
  rumor: { color: 'ok', sign: () => 'green band: knows a rumor', texts: (rumors) => worded('rumor', rumors) },
  leader: { color: 'accent', sign: () => 'blue band: leader', texts: (term) => worded('leader', `${sb.termWord()} ${term}`).slice(term ? 0 : 1) },
  candidate: { color: 'muted', sign: () => `grey band: ${sb.roleWord('candidate')}`, texts: () => [sb.roleWord('candidate')] },
};
let rows = []; // {kind, detector, periods: by node number, [[from µs, until µs, items]]}

const detectors = () => rows.filter(({ kind }) => kind === 'suspicion').map(({ detector }) => detector);

const candidacies = (node) => {
  const changes = sb.roleChanges(node);
  const time = (event) => (event === undefined ? sb.run.end_us : sb.t[event] ?? sb.from_us);
  return changes.flatMap((event, at) => (sb.role(node, event).role === 'candidate' ? [[time(event), time(changes[at + 1]), '']] : []));
};

sb.on('load', () => {
  const { nodes, leaders, lanes = [] } = sb.run;
  const hasRoles = leaders.some(([, , role]) => role === 'leader'); // then bands.js draws the leaders
  const observed = lanes.filter(({ kind }) => kind !== 'leader' || !hasRoles);
  rows = observed.map((row) => ({ ...row, periods: nodes.map((name) => (Object.hasOwn(row.periods, name) ? row.periods[name] : [])) }));
  rows.push({ kind: 'candidate', periods: nodes.map((_, node) => candidacies(node)) });
  rows = rows.filter(({ periods }) => periods.some((own) => own.length));
});

/** Whether the lanes show more than messages. */
d.showsState = () => rows.length > 0 || sb.run.leaders.length > 0;

/** Returns the first part of a period in which the node is running, because hatching covers the rest. */
const running = (node, from, until) => {
  for (const [, down, up] of sb.lapses(node)) {
    if (down <= from) from = Math.max(from, up);
    else until = Math.min(until, down);
  }
  return [from, until];
};

/** Reserves the room for a band's label, and returns the label; null if none fits. */
const label = (node, texts, [from_us, until_us], top, high) => {
  if (high < sb.px(12) || top < d.top || top + high > d.height || d.at(until_us) - d.at(from_us) < sb.px(16)) return null;
  const [from, until] = running(node, Math.max(from_us, sb.span.from_us), until_us).map(d.at);
  const x = Math.max(d.left, from) + sb.px(5);
  d.pen.font = sb.font(12, 600);
  const words = texts.find((one) => x + d.pen.measureText(one).width + sb.px(3) <= Math.min(d.end, until));
  if (!words) return null;
  d.labels.take(x, top, x + d.pen.measureText(words).width, top + high);
  d.states.push({ node, words, x, y: top + high / 2 });
  return words;
};

/** Draws a node's bands: under its line if there is room, so that they leave the events visible. */
d.drawStates = (node, y) => {
  if (d.order) return; // vector clocks are written there
  const { pen } = d;
  const high = Math.min(sb.px(18), (0.8 * d.lane) / rows.length);
  const first = rows.length * high + sb.px(4) <= d.lane / 2 ? y + sb.px(4) : y - (rows.length * high) / 2;
  rows.forEach(({ kind, detector, periods }, row) => {
    const { color, sign, texts } = KINDS[kind];
    const top = first + row * high;
    for (const [from_us, until_us, items] of periods[node]) {
      if (until_us < sb.span.from_us || from_us > Math.min(sb.span.until_us, sb.covered())) continue;
      const [from, until] = [Math.max(d.left, d.at(from_us)), Math.min(d.width - 12, d.at(until_us))];
      pen.fillStyle = sb.faded(color, 0.26);
      pen.fillRect(from, top, Math.max(1, until - from), high - 1);
      pen.fillStyle = sb.color(color);
      if (from_us >= sb.span.from_us) pen.fillRect(from, top, 1.5, high - 1);
      const labels = texts(items, detector);
      if (label(node, labels, [from_us, until_us], top, high) !== labels[0]) d.signs.add(sign());
    }
  });
};

/** Writes the bands' labels, over the messages. */
d.writeStates = () => {
  for (const { words, x, y } of d.states) sb.write(d.pen, words, x, y, { weight: 600, base: 'middle', halo: true });
};
