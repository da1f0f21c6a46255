<testsuites><testsuite name="fails" tests="2" failures="2" errors="0"><testcase classname="fails" name="quiet"><failure message="replicated-log: what a leader commits a majority holds (§5.3)">property: replicated-log: what a leader commits a majority holds (§5.3)
reason: what a leader commits a majority holds (§5.3): n1 committed index 1, which only n1
  hold
counterexample: 3 nodes of election:Elector, seed 1. Then, at 5.979ms, replicated-log is
  violated: what a leader commits a majority holds (§5.3): n1 committed index 1, which only n1
  hold.
replay: PYTHONHASHSEED=0 splitbrain run feedback/fails/quiet.yaml</failure></testcase><testcase classname="fails" name="crash"><failure message="replicated-log: what a leader commits a majority holds (§5.3)">property: replicated-log: what a leader commits a majority holds (§5.3)
reason: what a leader commits a majority holds (§5.3): n1 committed index 1, which only n1
  hold
counterexample: 3 nodes of election:Elector, seed 1. Then, at 5.979ms, replicated-log is
  violated: what a leader commits a majority holds (§5.3): n1 committed index 1, which only n1
  hold.
replay: PYTHONHASHSEED=0 splitbrain run feedback/fails/crash.yaml</failure></testcase></testsuite><testsuite name="passes" tests="2" failures="0" errors="0"><testcase classname="passes" name="quiet" /><testcase classname="passes" name="crash" /></testsuite></testsuites>