//! Station autocomplete that tolerates typos and missing accents.

use serde::Serialize;
use tantivy::collector::TopDocs;
use tantivy::query::{BooleanQuery, ConstScoreQuery, FuzzyTermQuery, Occur, Query, TermQuery};
use tantivy::schema::{
    Field, IndexRecordOption, STORED, STRING, Schema, TextFieldIndexing, TextOptions, Value as _,
};
use tantivy::{Index, IndexWriter, ReloadPolicy, Searcher, TantivyDocument, Term, doc};
use utoipa::ToSchema;

use super::names;

/// The least that tantivy accepts.
const WRITER_MEMORY_BYTES: usize = 15_000_000;
/// These bound the work of a query, which builds an automaton for each word.
const MAX_WORDS: usize = 6;
const MAX_WORD_CHARS: usize = 24;

#[derive(Clone, Serialize, ToSchema)]
pub(super) struct Station {
    pub(super) name: String,
    pub(super) time_zone: String,
}

pub(super) struct Suggester {
    stations: Vec<Station>,
    searcher: Searcher,
    /// The folded name, whole and split into words.
    name: Field,
    words: Field,
    position: Field,
}

impl Suggester {
    /// Of stations that match equally well, the earlier one is suggested first.
    pub(super) fn new(stations: Vec<Station>) -> tantivy::Result<Self> {
        let mut schema = Schema::builder();
        let split = TextFieldIndexing::default().set_tokenizer("whitespace");
        let words =
            schema.add_text_field("words", TextOptions::default().set_indexing_options(split));
        let name = schema.add_text_field("name", STRING);
        let position = schema.add_u64_field("position", STORED);
        let index = Index::create_in_ram(schema.build());
        let mut writer: IndexWriter = index.writer_with_num_threads(1, WRITER_MEMORY_BYTES)?;
        for (at, station) in (0_u64..).zip(&stations) {
            let folded = names::fold(&station.name);
            writer.add_document(doc!(words => folded.clone(), name => folded, position => at))?;
        }
        writer.commit()?;
        let reader: tantivy::IndexReader =
            index.reader_builder().reload_policy(ReloadPolicy::Manual).try_into()?;
        Ok(Self { stations, searcher: reader.searcher(), name, words, position })
    }

    /// The best matches first. Without words, the stations with the most calls.
    pub(super) fn suggest(&self, text: &str, limit: usize) -> tantivy::Result<Vec<Station>> {
        let folded = names::fold(text);
        let words = folded.split_whitespace().take(MAX_WORDS);
        let mut clauses = Vec::from_iter(words.map(|word| (Occur::Must, self.word_query(word))));
        if clauses.is_empty() {
            return Ok(self.stations.iter().take(limit).cloned().collect());
        }
        let whole = Term::from_field_text(self.name, &folded);
        clauses.push((Occur::Should, scored(FuzzyTermQuery::new_prefix(whole, 0, true), 1.0)));
        let best = TopDocs::with_limit(limit).order_by_score();
        let mut found = Vec::new();
        for (_, address) in self.searcher.search(&BooleanQuery::new(clauses), &best)? {
            let document: TantivyDocument = self.searcher.doc(address)?;
            let position = document.get_first(self.position).and_then(|value| value.as_u64());
            found.extend(position.and_then(|at| self.stations.get(at as usize)).cloned());
        }
        Ok(found)
    }

    /// Matches the words that start like this one. The score falls with each typo.
    fn word_query(&self, word: &str) -> Box<dyn Query> {
        let word = String::from_iter(word.chars().take(MAX_WORD_CHARS));
        let typos = match word.chars().count() {
            0..=3 => 0,
            4..=6 => 1,
            _ => 2,
        };
        let term = Term::from_field_text(self.words, &word);
        let prefix = |typos| scored(FuzzyTermQuery::new_prefix(term.clone(), typos, true), 4.0);
        let mut matches = Vec::from_iter((0..=typos).map(prefix));
        matches.push(scored(FuzzyTermQuery::new(term.clone(), typos.min(1), true), 1.0));
        matches.push(scored(TermQuery::new(term, IndexRecordOption::Basic), 1.0));
        Box::new(BooleanQuery::union(matches))
    }
}

fn scored(query: impl Query, score: f32) -> Box<dyn Query> {
    Box::new(ConstScoreQuery::new(Box::new(query), score))
}
