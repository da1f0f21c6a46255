// Chooses the picture's view of a run by the fields and observations of docs/contracts.md. A view has:
//   title, note, state(): the panel beside the picture     suggestion: what to try in a playground
//   node(name): {lines, tone, badge, badgeTone}            timer(name), timerKey: the timer drawn as an arc
// and optionally:
//   message(value): {detail, tone, hollow, answers}        messageKey, key: entries of the legend
//   fields: those in a node's menu                         actions(name), timeouts(name): [label, action]
//   choices(name): [label, function], on what to show      role(name): kept while the node is down
//   suspicions(): [monitor, peer] pairs

// A consensus or commit protocol may embed a failure detector, and a detector may spread rumors.
const FAMILIES = ['raft', 'commit', 'detector', 'gossip'];

/** Returns the view that fits the run, or undefined if none does. */
sb.playground.view = sb.viewParts.perRun(() => {
  const view = FAMILIES.reduce((found, family) => found ?? sb.views[family](), undefined);
  if (!view) return undefined;
  view.narration = NARRATION[view.family];
  const messages = view.messageKey ?? sb.playground.messageKey();
  // A program has a single timer for all its sleeps and polls, which says nothing about its timeouts.
  const timerKey = sb.playground.hasSegments() ? [] : [[`◠ ${view.timerKey}`, 'muted']];
  if (!timerKey.length) view.timer = () => undefined;
  return Object.assign(view, { legend: [...messages, ...(view.key ?? []), ...timerKey] });
});

// -- narration ----------------------------------------------------------------------------------

const { nodes } = sb.playground;
const { perRun, observations } = sb.viewParts;
const eventsWith = (key) => Array.from(sb.t.keys()).filter((i) => sb.raw(i).includes(`"${key}":`)).map(sb.event);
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

const begun = perRun(() => observations('Began'));
const NARRATION = {
  raft: () => (sb.playground.setting('traffic.pinned') && sb.logNames().includes('log') ? [...requests().map(requestLine), ...[...Map.groupBy(overwritten(), ({ old }) => old.title).values()].map(overwriteLine)] : []),
  commit: () => begun().map(({ event, node }, at) => ({ us: sb.t[event], text: `${node} begins T${at + 1} and asks for votes` })),
};
