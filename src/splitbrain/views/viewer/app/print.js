// On paper: the open panels as one figure, drawn anew as wide as a sheet, then the texts of the side.

let figure = null;

/** Lays the panels out again, now and not at the next frame. */
const arrange = () => {
  sb.openPanels(sb.openPanels());
  sb.drawNow();
};

addEventListener('beforeprint', () => {
  if (!sb.run || figure || sb.isExplaining()) return;
  const root = document.documentElement;
  root.toggleAttribute('data-sheet', true); // panels.css: the size of the figure
  arrange();
  figure = sb.el('figure', { class: 'printed' }, sb.picture().element);
  root.toggleAttribute('data-sheet', false);
  arrange();
  document.getElementById('work').before(figure);
});

addEventListener('afterprint', () => {
  figure?.remove();
  figure = null;
});
