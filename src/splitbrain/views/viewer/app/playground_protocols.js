// Chooses the picture's view of a run by the fields and observations of docs/contracts.md. A view has:
//   title, note, state(): the panel beside the picture     suggestion: what to try in a playground
//   node(name): {lines, tone, badge, badgeTone}            timer(name), timerKey: the timer drawn as an arc
// and optionally:
//   message(value): {detail, tone, hollow, answers, answerWord, isRoutine, fields}: a routine one has no label,
//     `answerWord` replaces yes or no, and `fields` replace its own in its menu
//   messageKey, key: entries of the legend
//   refusal(step, request, fields): why that step said no, given the fields of its node after it
//   fields: those in a node's menu                         actions(name), timeouts(name): [label, action]
//   choices(name): [label, function], on what to show      role(name): kept while the node is down
//   suspicions(): [monitor, peer] pairs                    violators(violation): the nodes to mark

// A consensus or commit protocol may embed a failure detector, and a detector may spread rumors.
const FAMILIES = ['raft', 'commit', 'detector', 'gossip'];
const MAX_NODES = 12; // these two must agree with network.py
const MAX_DOTS = 1000;

const isLarge = () => sb.run.header.nodes?.length > MAX_NODES;

/** Returns whether the nodes are drawn as dots, which only the view of gossip can do. */
sb.playground.isDots = sb.viewParts.perRun(() => isLarge() && sb.run.header.nodes.length <= MAX_DOTS && Boolean(sb.views.gossip()));

/** Returns whether the picture has room for the run's nodes. */
sb.playground.hasRoom = () => sb.run.header.nodes?.length <= MAX_NODES || sb.playground.isDots();

/** Returns the view that fits the run, or undefined if none does. */
sb.playground.view = sb.viewParts.perRun(() => {
  if (sb.playground.isDots()) return { ...sb.views.gossip(), legend: sb.playground.dots.legend };
  const view = FAMILIES.reduce((found, family) => found ?? sb.views[family](), undefined);
  if (!view) return undefined;
  const messages = view.messageKey ?? sb.playground.messageKey();
  // A program has a single timer for all its sleeps and polls, which says nothing about its timeouts.
  const timerKey = sb.playground.hasSegments() ? [] : [[`◠ ${view.timerKey}`, 'muted']];
  if (!timerKey.length) view.timer = () => undefined;
  return Object.assign(view, { legend: [...messages, ...(view.key ?? []), ...timerKey] });
});
