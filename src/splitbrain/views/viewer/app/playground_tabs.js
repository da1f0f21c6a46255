// The tabs that lead to the other playgrounds, in the lab and at `splitbrain serve` without an argument.

const { el, playground } = sb;
const MAX_TABS = 5; // the last one is a menu, if there are more playgrounds

const current = () => playground.preset().name;

/** Returns [name, title] for each playground that this page may open. A student's page only names its own. */
const offered = () => {
  const titles = window.labHost?.playgrounds ?? (sb.mayTell() && sb.extra.live.tabs);
  return titles ? Object.entries(titles) : [[current(), playground.preset().title]];
};

/** Pauses, and tells the room where its page will stand when it is opened again. */
playground.leave = () => {
  sb.play(false);
  playground.open();
  return sb.tellPlace();
};

const open = async (name) => {
  if (name === current()) return;
  if (window.labHost) {
    window.labHost.play(name);
    return;
  }
  await playground.leave();
  await sb.showTab(name);
};

const tab = (label, isCurrent, more) => el('button', { type: 'button', 'aria-current': isCurrent && 'page', data: { key: label }, ...more }, label);

const menuTab = (others) => {
  const title = others.find(([name]) => name === current())?.[1];
  const onclick = (event) => {
    const { left, bottom } = event.currentTarget.getBoundingClientRect();
    sb.menu('tab', null, left, bottom, others.map(([name, label]) => ({ label, run: () => open(name) })));
  };
  return tab(`${title ?? 'More'} ▾`, Boolean(title), { 'aria-haspopup': 'menu', 'aria-label': title ? `${title}, and more playgrounds` : 'More playgrounds', onclick });
};

playground.tabs = () => {
  const [host, all] = [window.labHost, offered()];
  const count = all.length > MAX_TABS ? MAX_TABS - 1 : all.length;
  return [
    el(host ? 'button' : 'b', { class: 'brand', title: host && 'Lessons and scenarios', onclick: host?.home }, 'split', el('span', {}, 'brain')),
    el(
      'nav', { 'aria-label': 'Protocols' },
      all.slice(0, count).map(([name, title]) => tab(title, name === current(), { onclick: () => open(name) })),
      count < all.length && menuTab(all.slice(count)),
    ),
  ];
};
