// The view of atomic commit, from the observations Began, Voted, Decided, InDoubt and Forced.

const { el } = sb;
const { nodes, setting } = sb.playground;
const { perRun, observations, isQuietRunOf, ofKinds, shortName, grid, cell, accepts } = sb.viewParts;
const SHOWN_TRANSACTIONS = 3;
const SHOWN_RECORDS = 2;
const OVERDRAFT = -1000000; // a participant votes no if a counter would become negative

const isYes = (answer) => ['true', 'yes', 'commit'].includes(String(answer).toLowerCase());
const all = perRun(() => observations('Began', 'Voted', 'Decided', 'InDoubt', 'Forced').filter((one) => 'tx' in one || one.$ === 'Forced'));
const past = (list) => list.filter(({ event }) => event <= sb.cursor);

/**
 * Names the transactions as the narration does (run_timeline/transactions.py): by the protocol's own ids,
 * or else by their operations, among which some may have begun nothing because their node was down.
 */
const named = (found) => {
  const byEvent = new Map(sb.run.history.map((operation) => [operation.event, operation]));
  const invoked = found.map(({ began }) => began && byEvent.get(began.event));
  const classes = new Set(invoked.map((one) => one?.call?.$));
  const others = sb.run.history.filter(({ call }) => !classes.has(call?.$));
  const hasOperations = invoked.every(Boolean);
  return found.map((one, at) => {
    const { tx } = one.seen[0];
    if (/^\d+$/.test(tx) && typeof tx !== 'object') return { ...one, name: `T${tx}` };
    if (tx && typeof tx === 'string') return { ...one, name: shortName(tx, 10) };
    const place = hasOperations ? invoked[at].id - others.filter(({ id }) => id < invoked[at].id).length : at;
    return { ...one, name: `T${place + 1}` };
  });
};

/** The run's transactions in order, each with its name and its observations. */
const transactions = perRun(() => {
  const byTx = Map.groupBy(all().filter((one) => 'tx' in one), ({ tx }) => JSON.stringify(tx));
  return named([...byTx].map(([id, seen]) => ({ id, event: seen[0].event, began: seen.find(({ $ }) => $ === 'Began'), seen })));
});
const txName = (tx) => transactions().find(({ id }) => id === JSON.stringify(tx))?.name;

/** Names the lock that made a node vote no. A coordinator that is a participant too votes in the step of the operation. */
const refusal = ({ effects = [] }, request, { locks, prepared }) => {
  const { read, write, add } = request.work ?? request;
  if (!Array.isArray(read) || !effects.some(({ observe }) => observe?.$ === 'Voted' && observe.yes === false)) return null;
  const written = [write, add].flatMap((pairs) => (Array.isArray(pairs) ? pairs.map((pair) => pair?.[0]) : Object.keys(pairs ?? {})));
  for (const [holder, held] of Object.entries(locks?.held ?? {})) {
    const [key] = [...written.filter((one) => held?.[0]?.includes?.(one)), ...[...written, ...read].filter((one) => held?.[1]?.includes?.(one))].sort();
    if (key) return `${txName(prepared?.[holder]?.tx) ?? holder} locks ${sb.short(key, 12)}`;
  }
  return null;
};

/** Returns what became of an undecided transaction at its coordinator. */
const undecided = ({ began, seen }) => {
  const crash = sb.lapses(began.node).find(([kind, from]) => kind === 'crash' && from >= sb.t[began.event] && from <= sb.now);
  if (!crash) return { outcome: 'waiting', detail: 'coordinates' };
  // It has no record of the transaction, and yet a participant aborts because of what it has sent since.
  const answered = seen.some(({ $, commit, event }) => {
    const cause = sb.cause[event];
    return $ === 'Decided' && !isYes(commit) && sb.run.nodes[sb.node[cause]] === began.node && cause <= sb.cursor && sb.t[cause] > crash[1];
  });
  return answered ? { outcome: 'abort', detail: '(presumed)', color: 'crash' } : { outcome: 'undecided', detail: 'coordinates' };
};

/** Returns a node's part in a transaction as {outcome, detail, color}, or null if it has none yet. */
const standing = (name, transaction) => {
  const own = past(transaction.seen).filter(({ node }) => node === name);
  const [vote, decision, doubt, began] = ['Voted', 'Decided', 'InDoubt', 'Began'].map((kind) => own.findLast(({ $ }) => $ === kind));
  const detail = vote ? `voted ${isYes(vote.yes) ? 'yes' : 'no'}` : began && 'coordinates';
  if (doubt?.event > decision?.event) return { outcome: 'in doubt', detail, color: 'fail' }; // a crash erased the decision
  if (decision && isYes(decision.commit)) return { outcome: 'commit', detail, color: 'ok' };
  if (decision || (vote && !isYes(vote.yes))) return { outcome: 'abort', detail, why: vote && sb.playground.refusal(vote.event), color: 'crash' };
  if (began) return undecided(transaction);
  return vote || doubt ? { outcome: 'in doubt', detail, color: 'fail' } : null;
};

const involved = perRun(() => ofKinds([...new Set(all().flatMap(({ node, participants }) => [node, ...(Array.isArray(participants) ? participants : [])]))]));
const shards = () => (setting('parameters.shards')?.length ? setting('parameters.shards') : nodes());
const coordinator = () => (past(transactions()).at(-1) ?? transactions()[0])?.began?.node ?? nodes().find((name) => !shards().includes(name));
const role = (name) => {
  if (!involved().includes(name)) return null;
  if (name === coordinator() || !shards().includes(name)) return 'coordinator';
  return coordinator() ? 'participant' : null;
};

/** A participant is blocked if it cannot hear from the coordinator, unless it goes on to decide without it. */
const isBlocked = (name, { began, seen }) => {
  if (!began) return false;
  const isUnreachable = (event, us) => !sb.life(began.node, event).up || sb.isCut(began.node, name, us);
  const decision = seen.find(({ $, node, event }) => $ === 'Decided' && node === name && event > sb.cursor);
  return isUnreachable(sb.cursor, sb.now) && !(decision && isUnreachable(decision.event, sb.t[decision.event]));
};

const node = (name) => {
  const known = past(transactions());
  const doubted = known.find((one) => standing(name, one)?.outcome === 'in doubt');
  if (doubted) {
    return { lines: ['voted yes', 'in doubt'], tone: 'fail', badge: isBlocked(name, doubted) && `blocked on ${doubted.name}` };
  }
  const { outcome, detail, color } = (known.length && standing(name, known.at(-1))) || {};
  const badge = { 'voted no': 'voted no', '(presumed)': 'abort (presumed)' }[detail];
  return { lines: [role(name), color && outcome], badge, badgeTone: 'ink' };
};

const transact = (at, refusing) => {
  const add = Object.fromEntries(shards().map((shard, place) => [`${shard}/${'xyz'[place % 3]}`, shard === refusing ? OVERDRAFT : 1]));
  return { invoke: 'Transact', node: at, with: { add } };
};

const actions = (name) => {
  if (!accepts('Transact')) return [];
  const asker = coordinator() ?? nodes().find((other) => other !== name);
  const mayVote = shards().includes(name) && asker && sb.life(asker, sb.cursor).up;
  return [['Begin a transaction', transact(name)], mayVote && ['Vote no on a new transaction', transact(asker, name)]];
};

const forcedRecords = (name) => {
  const records = past(all()).filter(({ $, node: writer }) => $ === 'Forced' && writer === name);
  const chip = ({ record, tx }) => cell('record', 'ink', sb.short(record, 12), txName(tx));
  return el('div', { class: 'records' }, records.length > SHOWN_RECORDS && '…', records.slice(-SHOWN_RECORDS).map(chip));
};

const state = () => {
  const hasDisk = !all().length || all().some(({ $ }) => $ === 'Forced');
  const count = hasDisk ? SHOWN_TRANSACTIONS - 1 : SHOWN_TRANSACTIONS;
  const shown = Array.from({ length: count }, (_, at) => past(transactions()).slice(-count)[at]);
  const part = (name, transaction) => {
    const { outcome, detail, why, color } = (transaction && standing(name, transaction)) ?? {};
    return cell(color ? 'solid' : '', color ?? (outcome ? 'ink' : 'faint'), outcome, why ? `no: ${why}` : detail);
  };
  const columns = shown.map((one) => [one?.name, 'minmax(0, 1fr)', (name) => part(name, one)]);
  if (hasDisk) columns.push(['forced records', 'minmax(0, 1.7fr)', forcedRecords]);
  return grid(columns.map(([head]) => head), involved().map((name) => [name, columns.map(([, , draw]) => draw(name))]), { widths: columns.map(([, width]) => width) });
};

sb.views.commit = () => (transactions().length || isQuietRunOf('atomic-commit') ? {
  title: 'Transactions',
  note: 'In doubt: it voted yes, so it may neither commit nor abort alone.',
  suggestion: 'Click n1 and begin a transaction. What if n1 crashes while the votes are in flight?',
  timerKey: 'timeout',
  timer: (name) => sb.timers(name, sb.cursor)[0],
  role,
  node,
  actions,
  message: () => ({ answers: true }), // a decision is no reply
  refusal,
  state,
} : undefined);
