// The first screen, and the catalogues of lessons and scenarios.

const { items } = sb.given;
const lessons = items.filter(({ lesson }) => lesson);
const scenarios = items.filter(({ lesson, name }) => !lesson && name !== 'own');
const count = ({ length }, noun) => `${length} ${noun}${length === 1 ? '' : 's'}`;

/** The three ways in, as [address, name, description]. */
sb.paths = () => [
  lessons.length && ['#lessons', 'Lessons', `${count(lessons, 'guided run')} by topic. Predict what happens, then break the protocol yourself.`],
  scenarios.length + sb.saved.others.length && ['#scenarios', 'Scenarios', `${count([...scenarios, ...sb.saved.others], 'scenario')} by protocol. Change the faults, or the protocol’s source code.`],
  sb.item('own') && ['#open=own', 'Write your own', 'Start from a small protocol in Python and test it against crashes and partitions.'],
].filter(Boolean);

const home = () => {
  const last = sb.item(sb.saved.chosen);
  return [
    sb.el(
      'section', { id: 'hero' },
      sb.el('div', { id: 'pitch' }, sb.el('h1', {}, 'Break a distributed system'), sb.el('p', {}, 'Crash servers, partition the network and replay every message, in a deterministic simulator.')),
      sb.opening.figure,
      sb.el(
        'div', { id: 'invitation' }, sb.el('a', { id: 'play', class: 'primary', href: '#play=raft' }, 'Open the playground'),
        sb.el('p', {}, Object.entries(sb.given.playgrounds).map(([name, title]) => sb.el('a', { href: `#play=${name}` }, title))),
      ),
    ),
    sb.el('div', { id: 'paths' }, sb.paths().map(([href, name, text]) => sb.el('a', { href, class: 'card' }, sb.el('h2', {}, `${name} →`), sb.el('p', {}, text)))),
    last ? sb.el('p', { id: 'resume' }, 'Continue with ', sb.linkTo(last.name, {}, last.title)) : '',
  ];
};

const topicOf = ({ group, topic }) => (group === 'Incidents' ? group : topic ?? group);
const searchable = (text) => text.toLowerCase().replaceAll('-', ' ');

const entry = ({ name, title, lesson, exercise }) => sb.el(
  'li', {},
  sb.linkTo(name, {}, title.replace(`${name}: `, ''), sb.el('small', {}, lesson ?? name, sb.saved.drafts[name] && ' · edited')),
  exercise && sb.linkTo(`exercise/${lesson}`, { class: 'side', 'aria-label': `Exercise: ${title}` }, 'Exercise'),
);

const catalogue = (title, entries, placeholder, all) => {
  const list = sb.el('div', { id: 'catalogue' });
  const show = () => {
    const query = search.value;
    const words = searchable(query).split(/\s+/);
    const found = entries.filter((one) => [all, topicOf(one)].includes(topics.value) && words.every((word) => searchable([one.name, one.title, one.topic, one.group, one.scenario].join(' ')).includes(word)));
    const section = (topic) => sb.el('section', { class: 'card' }, sb.el('h2', {}, topic), sb.el('ul', {}, found.filter((one) => topicOf(one) === topic).map(entry)));
    sb.renew(list, found.length ? [...new Set(found.map(topicOf))].map(section) : sb.el('p', { role: 'status' }, `Nothing matches “${query}”.`));
  };
  const topics = sb.el('select', { 'aria-label': 'Filter', onchange: show }, [all, ...[...new Set(entries.map(topicOf))].sort()].map((topic) => sb.el('option', {}, topic)));
  const search = sb.el('input', { type: 'search', 'aria-label': 'Search', placeholder, oninput: show });
  show();
  return [sb.el('div', { id: 'heading' }, sb.el('h1', {}, title), topics, search), list];
};

const topicSize = (one) => scenarios.filter((other) => topicOf(other) === topicOf(one)).length;

/** Returns the contents of the screen at `hash`. */
sb.screen = (hash) => {
  if (hash === '#lessons') return catalogue('Lessons', lessons, 'Search: Paxos, commit…', 'All topics');
  if (hash !== '#scenarios') return home();
  return catalogue('Scenarios', [...sb.saved.others, ...scenarios.toSorted((a, b) => topicSize(b) - topicSize(a))], 'Search: raft partition…', 'All protocols');
};
