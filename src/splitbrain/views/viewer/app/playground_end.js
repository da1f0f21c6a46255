// The notice at the end of a playground's run.

const { el, playground } = sb;

const button = (label, onclick) => el('button', { type: 'button', onclick, data: { key: `end ${label}` } }, label);

const goOn = async () => {
  await playground.change(() => ({ do: 'continue' }));
  if (!sb.refused) sb.play(true);
};

/** Returns the notice, if playback has reached the end of the run. */
playground.ending = () => {
  if (!playground.preset() || playground.cluster() || !sb.live) return null;
  const { over, checking, error, next_end_us: nextEndUs } = sb.live.state;
  if (!(over || checking) || error || sb.underWork() || sb.now < sb.run.end_us) return null;
  const { result } = sb.run;
  return el(
    'span', { class: 'ending', role: 'status' },
    el('b', {}, nextEndUs ? 'The run has reached its end.' : 'The run has ended: the page has no room for more events.'),
    result ? sb.verdictMark(result) : sb.checkingMark(),
    sb.mayAct() && [nextEndUs && button('Continue', goOn), button('Start over', playground.startOver)],
    result && sb.verdictNotes(result),
  );
};
