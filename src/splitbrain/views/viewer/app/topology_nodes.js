// Nodes of the topology: shape and letter are the role, the colour is the leader that it follows,
// arcs are timers that run down; who is down or paused says so.

const { topology } = sb;

const SIDES = { candidate: 4, pre_candidate: 4, learner: 3 };
const MOST_ARCS = 3;

/** The rumors that a node knows at the moment. */
const known = (name) =>
  (sb.run.series?.coverage?.rumors ?? []).filter(({ nodes, t }) => {
    const at = nodes.indexOf(name);
    return at >= 0 && t[at] <= sb.now;
  });

/** Whether a node has stopped spreading every rumor that it knows. */
const isRemoved = (name) => {
  const rumors = known(name);
  return rumors.length > 0 && rumors.every(({ removed }) => removed[name] <= sb.now);
};

const isServer = (node) => !sb.run.header.nodes || node < sb.run.header.nodes.length;

/** What a node is at the moment, for those who listen. */
topology.words = (node) => {
  const { role, term, leader, up, paused } = sb.role(node, sb.cursor);
  if (!up) return 'down';
  const parts = [paused ? 'paused' : '', sb.roleWord(role) ?? '', term === null ? '' : `${sb.termWord()} ${term}`, leader && role !== 'leader' ? `follows ${leader}` : ''];
  const next = sb.timers(node, sb.cursor)[0];
  if (next) parts.push(`next timer ${sb.short(next.timer, 40)} in ${sb.duration(Math.max(0, next.due_us - sb.now))}`);
  const rumors = known(sb.run.nodes[node]);
  if (rumors.length) parts.push(`knows ${rumors.map(({ rumor }) => rumor).join(', ')}`);
  if (isRemoved(sb.run.nodes[node])) parts.push('removed');
  return parts.filter(Boolean).join(', ') || 'up';
};

topology.drawNode = (pen, node) => {
  const { role, term, leader, up, paused } = sb.role(node, sb.cursor);
  const [x, y] = topology.places[node];
  const size = topology.size(node);
  const name = sb.run.nodes[node];
  const owner = leader ? sb.color(`owner/${leader}`) : sb.color('line');
  outline(pen, x, y, size, isServer(node) ? (SIDES[role] ?? 0) : 4, isServer(node) ? 0 : 1 / 8);
  pen.fillStyle = sb.color('paper');
  pen.fill();
  pen.fillStyle = fill(name, { role, leader, up });
  pen.fill();
  pen.strokeStyle = up ? owner : sb.color('crash');
  pen.lineWidth = sb.px(role === 'leader' ? 3 : 1.8);
  pen.setLineDash(up ? [] : [3, 4]);
  pen.stroke();
  pen.setLineDash([]);
  if (up) drawTimers(pen, node, x, y, size);
  const around = sb.px(hasTimers(node) ? 13 : 2);
  if (sb.marked.has(name)) circle(pen, x, y, around + size + sb.px(3), sb.color('mark'), 3);
  if (sb.selection?.node === name || sb.node[sb.cursor] === node) circle(pen, x, y, around + size, sb.color('accent'), sb.selection?.node === name ? 2.5 : 1.2);
  if (size >= 9) label(pen, { name, x, y, size, role, term, leader, up, paused });
};

const fill = (name, { role, leader, up }) => {
  if (!up) return sb.faded('crash', 0.12);
  if (role === 'leader') return sb.color(`owner/${leader}`);
  if (leader) return sb.faded(`owner/${leader}`, 0.22);
  if (isRemoved(name)) return sb.color('muted');
  return known(name).length ? sb.faded('ok', 0.4) : sb.color('paper');
};

const outline = (pen, x, y, size, sides, turn) => {
  pen.beginPath();
  if (!sides) pen.arc(x, y, size, 0, 2 * Math.PI);
  for (let corner = 0; corner < sides; corner += 1) {
    const angle = 2 * Math.PI * (corner / sides + turn) - Math.PI / 2;
    const reach = size * (sides === 3 ? 1.35 : 1.2);
    pen[corner ? 'lineTo' : 'moveTo'](x + reach * Math.cos(angle), y + reach * Math.sin(angle));
  }
  pen.closePath();
};

const circle = (pen, x, y, size, color, width) => {
  pen.strokeStyle = color;
  pen.lineWidth = sb.px(width);
  pen.beginPath();
  pen.arc(x, y, size, 0, 2 * Math.PI);
  pen.stroke();
};

/** Whether there is room around a node for arcs: none where many nodes stand close together. */
const hasTimers = (node) => topology.size(node) >= Math.max(9, sb.px(isServer(node) ? 16 : 10));

/** An arc for each of the next timers: a full circle when it was set, nothing when it is due. */
const drawTimers = (pen, node, x, y, size) => {
  if (!hasTimers(node)) return;
  sb.timers(node, sb.cursor).slice(0, MOST_ARCS).forEach(({ set_us: from, due_us: until }, at) => {
    const left = Math.max(0, Math.min(1, (until - sb.now) / Math.max(1, until - from)));
    pen.strokeStyle = at ? sb.faded('muted', 0.45) : sb.color('muted');
    pen.lineWidth = sb.px(at ? 1.5 : 2.5);
    pen.beginPath();
    pen.arc(x, y, size + sb.px(4 + 3 * at), -Math.PI / 2, 2 * Math.PI * left - Math.PI / 2);
    pen.stroke();
  });
};

const label = (pen, { name, x, y, size, role, term, leader, up, paused }) => {
  const solid = up && (role === 'leader' || (!leader && isRemoved(name)));
  const sign = !up ? '✕' : paused ? '‖' : role ? sb.letter(role) : '';
  const both = sign && size > sb.px(16);
  pen.font = sb.font(12, 700);
  const { width } = pen.measureText(name);
  const fits = width < 2.1 * size; // if not in bold, then in the narrower regular weight
  sb.write(pen, name, x, y + (both ? -size * 0.12 : 0), { size: fits ? 12 : 9.5, weight: fits && width >= 1.8 * size ? 400 : 700, align: 'center', base: 'middle', color: solid ? 'paper' : 'ink' });
  if (both) sb.write(pen, sign, x, y + size * 0.52, { weight: 700, align: 'center', base: 'middle', color: solid ? 'paper' : up ? 'ink' : 'crash' });
  const state = !up ? 'down' : paused ? 'paused' : term === null ? '' : `${sb.termWord()} ${term}`;
  const text = [sb.placeOf(name), state].filter(Boolean).join(' · ');
  const away = size + sb.px(23);
  if (text && size > 14) topology.texts.push({ rank: 1, text, places: [[x, y + away], [x, y - away]], look: { color: up ? 'muted' : 'crash' } });
};

topology.legend = () => {
  const parts = sb.letters(sb.run.nodes.map((_, node) => sb.role(node, sb.cursor).role));
  if (sb.run.series?.coverage) parts.push('green: knows a rumor');
  if (sb.run.nodes.some(isRemoved)) parts.push('grey: removed (no longer spreads the rumor)');
  if (sb.run.series?.suspicion) parts.push('dashed arrow: presumes dead');
  if (sb.run.nodes.some((_, node) => hasTimers(node) && sb.timers(node, sb.cursor).length)) parts.push('arcs: pending timers');
  if (sb.flying(sb.cursor).length) parts.push('open arrow: still in flight at the end');
  return parts;
};
