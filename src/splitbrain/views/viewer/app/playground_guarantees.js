// What the protocol guarantees, and the violation of a guarantee once it has happened.

const { playground } = sb;

/** Returns the nodes to mark at the time shown. */
playground.violators = () => {
  const { explanation } = sb.run;
  return new Set(explanation && sb.now >= explanation.time_us ? explanation.nodes : []);
};
