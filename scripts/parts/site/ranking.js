// Ranks the hits of the manual's search with MiniSearch (BM25), behind mdBook's search box.
//
// mdBook's own ranking favours short sections that have any one of the words. The build appends
// this file to mdBook's index, which a page loads at its first search and passes to
// elasticlunr.Index.load. No rule here may name a question or a page of the user's manual: if a
// page is not found, give its section a heading in the reader's words.
elasticlunr.Index.load = ({ documentStore: { docs: sections } }) => {
  const FIELD_WEIGHTS = { heading: 3, page: 2, body: 1 };
  // The guide comes before the reference, and that before the pages about the project.
  const BACKGROUND_WEIGHT = 0.4;
  const PART_WEIGHTS = [
    [/^guide\//, 1.3],
    [/^project\/(?!index|examples)/, BACKGROUND_WEIGHT],
  ];
  // For each better hit on the same page, so that one page does not fill the list.
  const REPEAT_WEIGHT = 0.6;
  const KEPT_STOP_WORDS = new Set(["not", "who"]);
  // These words of a question say nothing about its subject.
  const FILLERS = /(^|\s)(set ?up|turn on|enable|configure|use|using)(?=\s+\S)/gi;
  // Kafka's users have two words for each of these.
  const SYNONYMS = new Map(
    [
      ["message", "record"],
      ["ssl", "tls"],
      ["config", "configuration"],
      ["node", "broker"],
      ["decommission", "remove"],
      ["auth", "authentication"],
      ["k8s", "kubernetes"],
    ].map((pair) => pair.map(elasticlunr.stemmer)),
  );

  // A name such as log.dirs, ottla_ready or OttlaNodeDown counts whole, and as its parts.
  function tokenize(text) {
    const plain = text.replace(/\b(\w+n['’]t|cannot)\b/gi, "not").replace(/['’]s\b/g, "");
    const words = plain.match(/\w+(?:[.-]\w+)*/g) ?? [];
    return words.flatMap((word) => {
      const parts = word.replace(/([a-z])([A-Z][a-z])/g, "$1_$2").split(/[._-]/);
      return parts.length > 1 ? [word, ...parts] : parts;
    });
  }

  function processTerm(token) {
    const word = token.toLowerCase();
    if (!elasticlunr.stopWordFilter(word) && !KEPT_STOP_WORDS.has(word)) return null;
    if (/[._]/.test(word)) return word;
    const stem = elasticlunr.stemmer(word);
    return SYNONYMS.get(stem) ?? stem;
  }

  const pageOf = (id) => window.search.doc_urls[id].split("#")[0];
  const index = new MiniSearch({ fields: Object.keys(FIELD_WEIGHTS), tokenize, processTerm });
  for (const { id, title, breadcrumbs, body } of Object.values(sections)) {
    // The page's name in the sidebar, and its title.
    const page = [...new Set(breadcrumbs.split(" » ", 2))].join(" ");
    index.add({ id, heading: title, page, body });
  }

  function find(query) {
    const options = {
      boost: FIELD_WEIGHTS,
      boostDocument: (id) => PART_WEIGHTS.find(([part]) => part.test(pageOf(id)))?.[1] ?? 1,
    };
    // A word that the manual lacks is unfinished or misspelt.
    const isUnknown = (term) => index.search(term, { processTerm: (same) => same }).length === 0;
    // A pasted name finds only the sections that have it, if there are any. The guide has keys
    // only in its examples.
    const ofKey = (id) => (pageOf(id).startsWith("reference/") ? 1 : BACKGROUND_WEIGHT);
    const lookUp = {
      boost: FIELD_WEIGHTS,
      boostDocument: query.includes(".") ? ofKey : options.boostDocument,
      tokenize: (name) => [name],
      prefix: (name) => index.search(name, { tokenize: (same) => [same] }).length === 0,
    };
    const exact = /^\S+([._]|[a-z][A-Z])\S+$/.test(query) ? index.search(query, lookUp) : [];
    if (exact.length > 0) return exact;
    const subject = query.replace(FILLERS, "");
    return index.search(subject, { ...options, prefix: isUnknown, fuzzy: isUnknown });
  }

  function search(query) {
    const weights = new Map();
    const hits = find(query).map(({ id, score }) => {
      const weight = weights.get(pageOf(id)) ?? 1;
      weights.set(pageOf(id), weight * REPEAT_WEIGHT);
      return { ref: id, doc: sections[id], score: score * weight };
    });
    return hits.sort((a, b) => b.score - a.score);
  }

  return { search };
};
