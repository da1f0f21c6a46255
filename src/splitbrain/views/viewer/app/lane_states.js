// The protocol's state on the lanes: suspicions, doubt, rumors, and roles other than the leader's.

const d = sb.diagram;
const KINDS = {
  suspicion: { color: 'fail', sign: 'red band: suspects a node', text: (peers) => `suspects ${peers}` },
  doubt: { color: 'info', sign: 'yellow band: in doubt', text: (names) => (sb.isLesson() ? 'in doubt' : `in doubt about ${names}`) },
  rumor: { color: 'ok', sign: 'green band: knows a rumor', text: (rumors) => `knows ${rumors}` },
  leader: { color: 'accent', sign: 'blue band: leader', text: (term) => (term ? `leader, ${sb.termWord()} ${term}` : 'leader') },
  candidate: { color: 'muted', sign: 'grey band: candidate', text: () => sb.roleWord('candidate') },
};
let rows = []; // {kind, detector, periods: by node number, [[from µs, until µs, items]]}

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

/** Draws a node's bands: under its line if there is room, so that they leave the events visible. */
d.drawStates = (node, y) => {
  const { pen } = d;
  const high = Math.min(sb.px(18), (0.8 * d.lane) / rows.length);
  const top = rows.length * high + sb.px(4) <= 0.7 * d.lane ? y + sb.px(4) : y - (rows.length * high) / 2;
  const hasDetectors = rows.filter(({ kind }) => kind === 'suspicion').length > 1;
  rows.forEach(({ kind, detector, periods }, row) => {
    const { color, sign, text } = KINDS[kind];
    const prefix = hasDetectors && kind === 'suspicion' ? `${detector} ` : '';
    for (const [from_us, until_us, items] of periods[node]) {
      if (until_us < sb.span.from_us || from_us > Math.min(sb.span.until_us, sb.covered())) continue;
      const [from, until] = [Math.max(d.left, d.at(from_us)), Math.min(d.width - 12, d.at(until_us))];
      const y = top + row * high;
      pen.fillStyle = sb.faded(color, 0.26);
      pen.fillRect(from, y, Math.max(1, until - from), high - 1);
      pen.fillStyle = sb.color(color);
      if (from_us >= sb.span.from_us) pen.fillRect(from, y, 1.5, high - 1);
      const [left, right] = running(node, Math.max(from_us, sb.span.from_us), until_us).map(d.at);
      const room = Math.min(d.end, until, right) - Math.max(from, left) - sb.px(8);
      pen.font = sb.font(12, 600);
      const words = high >= sb.px(12) && room > 0 && [prefix + text(items), items].find((one) => one && pen.measureText(one).width <= room);
      if (words !== prefix + text(items)) d.signs.add(hasDetectors && prefix ? `red bands: suspicions by ${detectors()}` : sign);
      if (!words) continue;
      const x = Math.max(from, left) + sb.px(5);
      d.labels.take(x, y, x + pen.measureText(words).width, y + high);
      d.states.push({ node, words, x, y: y + high / 2 });
    }
  });
};

const detectors = () => rows.filter(({ kind }) => kind === 'suspicion').map(({ detector }) => detector).join(', then ');

/** Writes the bands' labels, over the messages. */
d.writeStates = () => {
  for (const { words, x, y } of d.states) sb.write(d.pen, words, x, y, { weight: 600, base: 'middle', halo: true });
};
