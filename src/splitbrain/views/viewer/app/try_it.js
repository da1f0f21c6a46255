// The buttons of a lesson's "Try it", exercise and playground chapters. The browser lab runs a variation on
// demand (`window.labHost`); other pages carry their variations in `sb.extra.variants`.

const showVariant = async (index) => {
  const frame = sb.el('iframe', { title: 'The changed run' });
  const status = sb.el('span', { role: 'status' }, 'Running…');
  const back = sb.el('button', { type: 'button', onclick: () => dialog.close() }, '◀ Back to the lesson');
  const dialog = sb.el('dialog', {
    class: 'variant', 'aria-label': 'The changed run', onclose: () => dialog.remove(),
    onkeydown: (event) => event.stopPropagation(), // the lesson behind it must not turn its pages
  }, sb.el('p', {}, back, ' ', status), frame);
  document.body.append(dialog);
  dialog.showModal();
  try {
    const html = sb.extra.variants?.[index] ?? await window.labHost.variant(index);
    if (!dialog.open) return;
    frame.contentDocument.write(html);
    frame.contentDocument.close();
    frame.contentWindow.splitbrain?.setTheme(sb.theme, sb.scale);
    status.textContent = '';
  } catch (error) {
    status.textContent = `The run failed: ${error.message}`;
  }
};

const button = (label, onclick) => sb.el('p', {}, sb.el('button', { type: 'button', class: 'primary', onclick }, label));

/** Returns a chapter's text with a button in place of its last paragraph, the shell command, if this page can run it. */
sb.tryIt = ({ text, variant, exercise, playground }) => {
  const paragraphs = sb.prose(text);
  const before = paragraphs.slice(0, -1);
  if (playground && window.labHost) return [before, button('Open the playground', () => parent.location.assign(`${parent.location.href.split('#')[0]}#${new URLSearchParams({ play: playground })}`))];
  if (exercise && window.labHost) return [before, button('Open the exercise', window.labHost.exercise)];
  if (!Number.isInteger(variant) || !(window.labHost || sb.extra.variants)) return paragraphs;
  return [before, sb.el('p', {}, 'The picture shows the original run. Predict the outcome, then try it.'), button('Run with this change', () => showVariant(variant))];
};
