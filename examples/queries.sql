-- Example queries for `splitbrain ask`, which runs one statement at a time. To try one:
--
--   splitbrain run raft-split-brain --out split
--   splitbrain ask split "SELECT ..."
--
-- `splitbrain ask --schema` describes the tables.

-- Who led, and when?
SELECT node, from_s, until_s FROM states WHERE field = 'role' AND value = 'leader' ORDER BY from_s;

-- When did two nodes both act as leader?
SELECT a.node, b.node AS other, max(a.from_s, b.from_s) AS from_s, min(a.until_s, b.until_s) AS
  until_s
FROM states a JOIN states b ON a.field = b.field AND a.value = b.value AND a.node < b.node AND
  a.from_s < b.until_s AND b.from_s < a.until_s
WHERE a.field = 'role' AND a.value = 'leader';

-- Who became a candidate?
SELECT from_s, node FROM states WHERE field = 'role' AND value = 'candidate' ORDER BY from_s;

-- Who voted for whom?
SELECT from_s, node, value AS voted_for
FROM states
WHERE field = 'voted_for' AND value IS NOT NULL
ORDER BY from_s;

-- In which term was each node at 6 s?
SELECT node, value AS term
FROM states
WHERE field = 'current_term' AND from_s <= 6 AND until_s > 6 ORDER BY node;

-- How far had each node committed at 6 s?
SELECT node, value AS commit_index
FROM states
WHERE field = 'commit_index' AND from_s <= 6 AND until_s > 6 ORDER BY node;

-- Which entries of a log were overwritten?
SELECT node, key AS "index", until_s, value
FROM states
WHERE field = 'log' AND until_s < (SELECT value
FROM run
WHERE name = 'end_s');

-- Which fields change most often?
SELECT field, count(*) AS changes FROM states GROUP BY field ORDER BY changes DESC LIMIT 10;

-- How many messages of each type were sent and dropped?
SELECT type, count(*) AS sent, sum(fate = 'lost') AS lost
FROM messages
GROUP BY type ORDER BY sent DESC;

-- Why were messages lost?
SELECT reason, count(*) AS lost FROM messages WHERE fate = 'lost' GROUP BY reason;

-- Which links lost most?
SELECT src, dst, count(*) AS lost
FROM messages
WHERE fate = 'lost'
GROUP BY src, dst ORDER BY lost DESC LIMIT 5;

-- Which messages took longest?
SELECT type, src, dst, sent_s, 1000 * (ended_s - sent_s) AS ms
FROM messages
WHERE fate = 'arrived'
ORDER BY ms DESC LIMIT 5;

-- How many messages were sent in each second?
SELECT CAST(sent_s AS INT) AS second, count(*) AS messages FROM messages GROUP BY second;

-- Who sent most?
SELECT src, count(*) AS messages FROM messages GROUP BY src ORDER BY messages DESC;

-- What was still in flight at the end?
SELECT type, src, dst, sent_s FROM messages WHERE fate = 'on its way';

-- How did client operations end?
SELECT type, outcome, count(*) AS calls FROM operations GROUP BY type, outcome;

-- Which operations took longest?
SELECT node, type, called_s, answered_s - called_s AS took_s
FROM operations ORDER BY took_s DESC LIMIT 5;

-- Which operations never had a response?
SELECT node, type, called_s FROM operations WHERE answered_s IS NULL;

-- What was the longest time without a successful operation?
SELECT answered_s AS from_s, lead(answered_s) OVER (ORDER BY answered_s) - answered_s AS seconds
FROM operations
WHERE outcome = 'ok'
ORDER BY seconds DESC LIMIT 1;

-- What did clients read from a key?
SELECT answered_s, node, answer
FROM operations
WHERE type = 'Get' AND call ->> 'key' = 'k1' ORDER BY answered_s LIMIT 10;

-- How did operations invoked during a fault end?
SELECT text, outcome, count(*) AS calls
FROM operations JOIN faults ON called_s BETWEEN from_s AND until_s
GROUP BY text, outcome;

-- Which faults occurred?
SELECT from_s, until_s, text, touched FROM faults ORDER BY from_s;

-- What led to an event?
WITH RECURSIVE why (event) AS (SELECT 300 UNION ALL SELECT cause FROM events JOIN why USING (event)
  WHERE cause IS NOT NULL) SELECT event, at_s, node, kind, type FROM why JOIN events USING (event);

-- Which observations were emitted?
SELECT at_s, node, type, value FROM observations ORDER BY at_s LIMIT 10;

-- Which checks were violated, and when?
SELECT check_name, at_s, why FROM verdicts WHERE verdict = 'violated';
