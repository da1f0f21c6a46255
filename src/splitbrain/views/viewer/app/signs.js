// What signs mean: beside each picture those that it uses, and all of the diagram in the help.

const SIGNS = [
  ['thick lane', 'the node is a leader, drawn in its own colour'],
  ['thin coloured lane', 'the node follows the leader of that colour'],
  ['labelled band', 'the node suspects another, is in doubt, knows a rumor or is a candidate'],
  ['zigzag on the axis', 'idle time, compressed'],
  ['arrow', 'a message, from send to delivery, in its sender’s colour'],
  ['✕', 'the message was dropped on its way to that node'],
  ['○', 'the message was still in flight when the run ended'],
  ['long, short dashes', 'the message was delayed or held; it was duplicated'],
  ['● ▲ ■', 'a message handled, a timer, an operation or a start'],
  ['slanted hatching', 'the node is down'],
  ['upright hatching', 'the node is paused'],
  ['tinted lanes', 'a partition isolates these nodes'],
  ['bars', 'too many messages for arrows: counts of delivered (up) and dropped (down)'],
  ['thick arrows', 'the causal chain of the selected event'],
];

/** The signs as a list, for the help. */
sb.signs = () => sb.el('section', {}, sb.el('h2', {}, 'Space-time diagram legend'), sb.el('dl', {}, SIGNS.map(([sign, means]) => sb.el('div', {}, sb.el('dt', {}, sign), sb.el('dd', {}, means)))));

const LETTERS = { leader: 'L', candidate: 'C', pre_candidate: 'P', follower: 'F', learner: 'N' };

/** The letter of a role. */
sb.letter = (role) => LETTERS[sb.roleWord(role)] ?? sb.roleWord(role)[0].toUpperCase();

/** What the letters of these roles mean, and the colours that go with them. */
sb.letters = (roles) => {
  const known = [...new Set(roles)].filter(Boolean);
  return [...known.map((role) => `${sb.letter(role)} ${sb.roleWord(role).replace('_', '-')}`), ...(known.length ? [sb.proposerColor(0) ? 'colour: the value' : 'colour: the node’s leader'] : [])];
};

/**
 * {line, tell(signs)}: a line under a picture that explains its signs, each a text or an element. A
 * lesson explains a sign in the first chapter that shows it.
 */
sb.legend = () => {
  const line = sb.el('p', { class: 'note legend' });
  const first = new Map(); // by sign, the chapter
  const isNew = ({ textContent: text }) => {
    const chapter = sb.isLesson() ? sb.chapter() : null;
    if (chapter === null) return true;
    if (!(first.get(text) <= chapter)) first.set(text, chapter);
    return first.get(text) === chapter;
  };
  const tell = (signs) => {
    const told = signs.map((sign) => sb.el('span', {}, sign)).filter(isNew);
    const same = told.length === line.children.length && told.every((one, at) => one.textContent === line.children[at].textContent);
    if (!same) line.replaceChildren(...told);
  };
  return { line, tell };
};
