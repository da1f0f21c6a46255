"""The former path of `splitbrain.views.shown_facts`."""

from splitbrain.views.shown_facts import ForcedRecord as ForcedRecord
from splitbrain.views.shown_facts import NamedRumor as NamedRumor
from splitbrain.views.shown_facts import NamedTransaction as NamedTransaction
from splitbrain.views.shown_facts import PairKey as PairKey
from splitbrain.views.shown_facts import PairSuspicions as PairSuspicions
from splitbrain.views.shown_facts import Period as Period
from splitbrain.views.shown_facts import ShownFacts as ShownFacts
from splitbrain.views.shown_facts import facts_from_observations as facts_from_observations
from splitbrain.views.shown_facts import merge_spans as merge_spans
from splitbrain.views.shown_facts import shown_facts as shown_facts
from splitbrain.views.shown_facts import spans_until as spans_until
