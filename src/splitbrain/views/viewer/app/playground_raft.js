// The view of nodes that have a `role` and a term: elections, and Raft's logs if there are any.

const { el } = sb;
const { nodes, setting } = sb.playground;
const { perRun, kindOf, classOf, nextTimer, fields, grid, cell } = sb.viewParts;
const MIN_COLUMNS = 6;
const MAX_COLUMNS = { 1: 9, 2: 13, 3: 8 }; // by the digits of an index
const RECENT_EVENTS = 200; // for so many of its events, a node shows the entries that it has removed
const ROOMY = 7; // with more rows or columns, an entry shows its term instead of its command
const ROW_EMS = { wide: 30, narrow: 22 }; // how much text a row of entries holds at a legible size
const MIN_COMMAND_EMS = 3.3; // "no-op" always fits

const roleOf = (name) => sb.role(name, sb.cursor);
const isCandidate = (role) => Boolean(role?.endsWith('candidate'));
const servers = perRun(() => nodes().filter((name) => sb.run.leaders.some(([, node, role]) => node === name && role)));

// -- elections ----------------------------------------------------------------------------------

/** The classes of the timers that made a node a candidate anywhere in the run. */
const electionTimers = perRun(() => new Set(
  sb.run.leaders.filter(([event, , role]) => isCandidate(role) && kindOf(event) === 'timer').map(([event]) => classOf(event)),
));

const electionTimer = (name) => {
  if (roleOf(name).role === 'leader') return undefined;
  return electionTimers().size ? nextTimer(name, electionTimers()) : sb.timers(name, sb.cursor)[0];
};

const termOf = (name) => fields(name).current_term ?? fields(name).term ?? roleOf(name).term;
const votersOf = (candidate) => servers().filter((name) => fields(name).voted_for === candidate && termOf(name) === termOf(candidate));

/** The event at which each term got its first leader. */
const elected = perRun(() => new Map(sb.run.leaders.filter(([, , role]) => role === 'leader').map(([event, , , term]) => [term, event]).reverse()));

/** Returns a candidate of a later term whose request has arrived without effect, as it does while a leader seems alive. */
const ignoredCandidate = (name) => servers().find((other) => {
  if (sb.playground.hasSegments()) return false; // a program's first segment only opens a connection, or waits in a buffer
  const { role, term } = roleOf(other);
  if (role !== 'candidate' || !(term > roleOf(name).term)) return false;
  const [changes, lane] = [sb.roleChanges(other), sb.lane(name)];
  const campaign = changes[sb.lastAtMost(changes, sb.cursor)];
  return lane.subarray(sb.lastAtMost(lane, campaign) + 1, sb.lastAtMost(lane, sb.cursor) + 1).some((event) => sb.cause[event] === campaign && kindOf(event) === 'message');
});

/** A candidate shows its votes, and a voter its choice while its term has no leader, or if it backs that leader's rival. */
const voteBadge = (name, { role, term }) => {
  const [choice, ignored] = [fields(name).voted_for, role && ignoredCandidate(name)];
  if (ignored) return `ignored ${ignored}`;
  if (!choice || !role || role === 'leader') return null;
  if (role === 'candidate') return `${votersOf(name).length} of ${servers().length} votes`;
  const won = elected().get(term);
  const rival = servers().includes(choice) && choice !== sb.run.nodes[sb.node[won]] && roleOf(choice);
  const backsRival = rival && rival.term === term && ['candidate', 'leader'].includes(rival.role); // as after a forgotten vote
  return won <= sb.cursor && !backsRival ? null : `voted for ${choice === name ? 'itself' : choice}`;
};

const node = (name) => {
  if (!servers().includes(name)) return { lines: [] };
  const { role, term } = roleOf(name);
  const lines = [role?.replace('_', '-'), term !== null && `${sb.termWord()} ${term}`];
  const color = role === 'leader' ? termTone(term) : isCandidate(role) ? 'crash' : null;
  return { lines, tone: color, badge: voteBadge(name, { role, term }), badgeTone: role === 'candidate' ? 'ink' : 'muted' };
};

/** Returns the action that times out so many nodes at once that too few voters are left for a majority. */
const splitVote = (name) => {
  const running = servers().filter((one) => roleOf(one).up && !roleOf(one).paused);
  const others = running.filter((one) => one !== name && electionTimer(one) && termOf(one) === termOf(name));
  const needed = Math.max(1, running.length - Math.floor(servers().length / 2));
  if (!electionTimer(name) || others.length < needed) return null;
  const rivals = others.slice(0, needed);
  return [`Split the vote with ${rivals.join(', ')}`, { fire: [name, ...rivals], type: electionTimer(name).timer.$ }];
};

const request = (name) => {
  const { clients = 1, pinned } = setting('traffic') ?? {};
  const number = pinned ? servers().indexOf(name) + 1 : 1;
  if (!sb.extra?.live?.offers.commands.put || number < 1 || number > clients) return [];
  const value = sb.run.history.filter(({ from_us: us }) => us <= sb.now).length + 1;
  const [client, from] = [`c${number}`, pinned ? '' : ' from c1'];
  return [[`Write x=${value}${from}`, { client, put: ['x', value] }], [`Read x${from}`, { client, get: ['x'] }]];
};

/** Says why a node is down. A real one may also be starting, or have been removed. */
const absence = (name) => sb.playground.cluster()?.words(name, ['crashed'], false)[0] ?? 'crashed';

const roles = () => grid(['role', sb.termWord()], servers().map((name) => {
  const { role, term, up } = roleOf(name);
  const color = node(name).tone;
  return [name, [cell(color ? 'solid' : '', color ?? 'ink', up ? role : absence(name)), cell('', 'ink', term)]];
}));

// -- logs ---------------------------------------------------------------------------------------

/** Returns the longest complete form of an entry's command that fits in `ems`: all of it, its verb, or nothing. */
const entryText = ({ text }, ems, prefix = '') => {
  const forms = [text.replace('noop', 'no-op').replace(/^put (\S+) /, '$1='), /^\w+(?= )/.exec(text)?.[0]];
  return forms.filter(Boolean).map((form) => prefix + form).find((form) => sb.playground.space.textWidth(form) <= ems);
};

const showEntry = (element, name, index, { value }) => {
  const fields = Array.isArray(value) ? [['term', value[0]], ['command', value[1]]] : Object.entries(value).filter(([field]) => field !== '$');
  sb.playground.marks.openMenu(element, { title: `Entry ${index} at ${name}`, fields, maxLength: Infinity });
};

/** Returns a crashed node's row from just before its crash. The commit index is volatile, but committed entries stay committed. */
const rowBeforeCrash = ({ node: name, role }) => {
  if (role !== 'down') return null;
  const lane = sb.lane(name);
  const crash = lane.subarray(0, sb.lastAtMost(lane, sb.cursor) + 1).findLast((event) => kindOf(event) === 'crash');
  return crash === undefined ? null : sb.logsAt(crash - 1).rows.find((row) => row.node === name);
};

const removals = perRun(() => new Map()); // by event: the entries that it removed

/** Returns the entry that a node has recently removed at each index. */
const removedEntries = (name) => {
  const end = sb.lastAtMost(sb.lane(name), sb.cursor) + 1;
  const recent = Array.from(sb.lane(name).subarray(Math.max(0, end - RECENT_EVENTS), end));
  for (const event of recent) if (!removals().has(event)) removals().set(event, sb.entriesRemovedBy(event));
  return new Map(recent.flatMap((event) => removals().get(event)));
};

let indexesChoice = ''; // 'on' or 'off', once the user has chosen
sb.remember('indexes', () => indexesChoice, (text) => {
  indexesChoice = text;
  sb.draw();
});

/** Returns whether the leader's next and match indexes are drawn. A playground needs them only if its logs begin apart. */
const showsProgress = () => (indexesChoice ? indexesChoice === 'on' : !sb.playground.preset() || Boolean(setting('parameters.logs')));

const progressChoice = () => [`${showsProgress() ? 'Hide' : 'Show'} next and match`, () => {
  indexesChoice = showsProgress() ? 'off' : 'on';
  sb.fire('panels'); // tells the students' pages
  sb.draw();
}];

/** Returns the indexes to draw: the latest, and those at which a conflict begins, a log ends or the leader's knowledge does. */
const shownIndexes = (rows) => {
  const top = Math.max(MIN_COLUMNS, ...rows.flatMap(({ last, removed }) => [last, ...removed.keys()]));
  const limit = MAX_COLUMNS[String(top).length] ?? MIN_COLUMNS;
  const ends = rows.map(({ last }) => last).sort((a, b) => a - b); // the follower that is furthest behind comes first
  const conflicts = rows.map(({ removed }) => Math.min(...removed.keys()));
  const wanted = [top, ...conflicts, ...ends, ...rows.map(({ next }) => next)].filter((index) => index >= 1 && index <= top);
  const shown = new Set([...new Set(wanted)].slice(0, limit));
  for (let index = top; index >= 1 && shown.size < limit; index -= 1) shown.add(index);
  return [...shown].sort((a, b) => a - b);
};

const logCell = (row, index, roomy, ems) => {
  const entry = index <= row.last && row.cell(index);
  const old = row.removed.get(index);
  const struck = old && el('s', { class: 'old' }, roomy ? `term ${old.title}` : old.title);
  const former = old && roomy && entryText(old, 1.25 * ems, 'was '); // this line has a smaller font
  const was = former ? el('span', { class: 'old' }, former) : struck;
  const next = index === row.next && showsProgress() ? 'next' : '';
  if (!entry) return cell(next, 'faint', null, was);
  if (entry.kinds.includes('snapshot')) return cell(`solid ${next}`, 'muted', null, null, { title: entry.told });
  const isCommitted = [entry, row.beforeCrash?.cell(index)].some((known) => known?.title === entry.title && known.kinds.includes('committed'));
  const [main, ...details] = roomy ? [entryText(entry, ems), `term ${entry.title}`, was].filter(Boolean) : [entry.title, was ?? entryText(entry, ems)];
  const onclick = (event) => showEntry(event.currentTarget, row.node, index, entry);
  return cell(`${isCommitted ? 'solid' : 'open'} ${next}`, termTone(entry.title), main, details, { title: entry.told, onclick });
};

const logRows = () => sb.logsAt(sb.cursor).rows.map((row) => ({ ...row, removed: removedEntries(row.node), beforeCrash: rowBeforeCrash(row) }));

const logs = () => {
  const [{ leader }, rows] = [sb.logsAt(sb.cursor), logRows()];
  const indexes = shownIndexes(rows);
  const roomy = !sb.narrow.matches && Math.max(indexes.at(-1), rows.length) <= ROOMY;
  const columns = indexes.flatMap((index, at) => (index > (indexes[at - 1] ?? 0) + 1 ? [null, index] : [index])); // null for omitted indexes
  const ems = Math.max(MIN_COMMAND_EMS, ROW_EMS[sb.narrow.matches ? 'narrow' : 'wide'] / indexes.length);
  const known = leader === undefined || !showsProgress() ? [] : ['next', 'match'];
  return grid(
    [...columns.map((index) => String(index ?? '…')), ...known],
    rows.map((row) => [
      row.node,
      [...columns.map((index) => index && logCell(row, index, roomy, ems)), ...known.map((name) => el('b', { class: `index ${name}` }, row[name]))],
      { leader: 'leader', down: absence(row.node) }[row.role],
    ]),
    { widths: [...columns.map((index) => (index === null ? '.9em' : 'minmax(0, 1fr)')), ...known.map((name) => `${Math.max(0.58 * name.length, 0.75 * String(indexes.at(-1)).length)}em`)], compact: !roomy },
  );
};

// -- colours of terms ---------------------------------------------------------------------------

const hasLogs = perRun(() => sb.termWord() === 'term' && sb.logNames().some(sb.isRaftLog)); // other protocols' entries need not have terms
const termNumber = (term) => Math.abs(Math.trunc(Number(term))) || 0;

/** Returns the terms that are drawn in colour: those of the leaders, and of the entries on screen. */
const shownTerms = () => {
  const rows = hasLogs() ? logRows() : [];
  const indexes = shownIndexes(rows);
  const entries = rows.flatMap((row) => indexes.filter((index) => index <= row.last).map((index) => row.cell(index)));
  const leaders = servers().map(roleOf).filter(({ role }) => role === 'leader');
  const terms = [...entries.filter((entry) => entry?.title).map(({ title }) => title), ...leaders.map(({ term }) => term)];
  return [...new Set(terms.map(termNumber))].sort((a, b) => a - b);
};

/** Gives each term its usual colour, or the next free one if an earlier term on screen has that. */
const colorTerms = () => {
  const colors = new Map();
  for (const term of shownTerms()) {
    const choices = Array.from({ length: sb.termColors }, (_, step) => (term + step) % sb.termColors);
    colors.set(term, choices.find((color) => ![...colors.values()].includes(color)) ?? choices[0]);
  }
  return colors;
};

const colored = perRun(() => ({})); // the colours at the latest cursor
const termTone = (term) => {
  if (colored().cursor !== sb.cursor) Object.assign(colored(), { cursor: sb.cursor, colors: colorTerms() });
  return `term/${colored().colors.get(termNumber(term)) ?? 0}`;
};

// -- messages -----------------------------------------------------------------------------------

/** Names the write that a message carries if that is short, or else counts its entries. */
const messageDetail = (value) => {
  const entries = sb.nested(value, (part) => 'term' in part && 'command' in part);
  if (entries.length > 1) return `${entries.length} entries`;
  const [write] = sb.nested(value, (part) => part.$ === 'Put');
  const text = write && sb.short(`${write.key}=${write.value}`);
  if (text?.length <= 12) return text;
  return entries.length ? '1 entry' : null;
};

/** Heartbeats and their replies are always in flight, and the legend names them. */
const message = (value) => {
  const detail = messageDetail(value);
  return { detail, isRoutine: !detail && (value?.prev_log_term !== undefined || value?.success === true) };
};

/** Applies the receiver's rules of RequestVote and AppendEntries, in the order of figure 2. */
const refusal = ({ node: name, src }, request, { current_term: current, term = current, voted_for: vote, log }) => {
  const isVote = request.last_log_term !== undefined;
  if (!isVote && request.prev_log_term === undefined) return null;
  if (request.term < term) return `term ${request.term} is over`;
  if (isVote && request.term === term && vote && vote !== src) return `voted for ${vote === name ? 'itself' : vote}`;
  const entries = Array.isArray(log) ? log : log?.entries;
  if (!Array.isArray(entries)) return null;
  const first = log.first ?? (entries[0]?.term === 0 ? 0 : NaN); // only these two show the indexes
  const [last, index] = [first + entries.length - 1, request.prev_log_index];
  if (isVote) {
    const [theirs, own] = [request.last_log_term, entries.at(-1)?.term];
    return (theirs < own || (theirs === own && request.last_log_index < last)) && `${src}'s log is behind`;
  }
  if (index > last) return `has no entry ${index}`;
  const own = entries[index - first]?.term;
  return own !== undefined && own !== request.prev_log_term && `entry ${index} has term ${own}, not ${request.prev_log_term}`;
};

sb.views.raft = () => {
  // A `ballot` or a `view` also counts as a term elsewhere, but Paxos and PBFT have other panels.
  const hasTerm = ([event, name, role]) => role && ['current_term', 'term'].some((field) => field in (sb.state(name, event) ?? sb.run.beginnings[name]?.fields ?? {}));
  const named = sb.run.leaders.find(([, , role, term]) => role && term !== null);
  // A user's protocol may give its term any name, or compute it. It gets this view if no other one fits.
  const hasOwnTerm = () => sb.run.term_word && !sb.run.subject && !['commit', 'detector', 'gossip'].some((family) => sb.views[family]());
  if (!named || !(hasTerm(named) || hasOwnTerm())) return undefined;
  return {
    title: hasLogs() ? 'Logs' : 'Roles',
    get note() {
      if (servers().some((name) => roleOf(name).up && ignoredCandidate(name))) return 'A server that just heard from a leader may ignore a candidate.';
      if (servers().some((name) => roleOf(name).role === 'candidate' && fields(name).voted_for)) return 'A vote counts here once it is cast, before its reply arrives.';
      if (!hasLogs()) return 'Each row is what that node believes.';
      const { leader } = sb.logsAt(sb.cursor); // of two leaders, the one whose indexes are shown
      return `An entry shows its term. Solid: committed.${leader && showsProgress() ? ` ▲ ${leader}'s next index.` : ''}`;
    },
    suggestion: 'Whose election timeout will run out first?',
    timerKey: electionTimers().size ? 'election timeout' : 'next timer',
    timer: electionTimer,
    fields: ['role', 'current_term', 'term', 'voted_for', 'commit_index', 'last_applied', 'next_index', 'match_index'],
    node,
    choices: () => [hasLogs() && progressChoice()],
    actions: request,
    timeouts: (name) => [splitVote(name)],
    message,
    refusal,
    state: hasLogs() ? logs : roles,
  };
};
