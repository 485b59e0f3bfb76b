// Sphinx's search ranks with these weights. The manual comes before the API reference, and the
// protocol layer comes last, so that a common word such as "queue" leads to the manual.
var Scorer = {
    objNameMatch: 11, objPartialMatch: 6, objPrio: {}, objPrioDefault: 0,
    title: 15, partialTitle: 7, term: 5, partialTerm: 2,
    score: ([page, , , , score]) => {
        if (/^api\/taskwire-(proto|wire)/.test(page)) return score * 0.5;
        return page.startsWith("api/") ? score * 0.9 : score;
    },
};

// An option such as --stay-open is one word.
var splitQuery = (query) =>
    (query.match(/--\w+(-\w+)+|[\p{L}\p{N}_]+/gu) ?? []).map((word) => word.replace(/^--/, ""));
