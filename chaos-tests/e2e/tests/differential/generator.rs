//! Generates statements from the rules in `expressions.txt` and `statements.txt`.
//!
//! A line `[name]` starts a rule, and each following line is one alternative. A prefix such as `3* ` makes an
//! alternative more likely. The alternatives under `[name@events]` are added if the statement reads that table. An
//! alternative can contain these placeholders:
//!
//! | Placeholder | Replacement |
//! |---|---|
//! | `{name}` | An alternative of the rule, or of `name.leaf` if that exists and the expression is deep enough |
//! | `{u:name}` | The same, with the columns of the alias `u` instead of `t` |
//! | `{x=name}`, `{$x}` | The same, and a repetition of that text |
//! | `{a\|b}` | One of the listed texts |
//! | `{table}`, `{alias}` | The statement's table, and the current alias |
//! | `{column int8}` | A column of that type, or an alternative of the rule `int8.literal` if there is none |

use std::{collections::HashMap, fs, iter::repeat_n};

use rand::{Rng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;

use crate::tables::Table;

const DEPTH_MAX: u32 = 3;
/// Columns whose values depend on the node's secret keys and would make a run unrepeatable.
const RANDOM_COLUMNS: [&str; 3] = ["id", "visitor", "visit_id"];

pub(crate) struct Statement {
    pub(crate) sql: String,
    /// True if the statement determines the order of all rows.
    pub(crate) is_ordered: bool,
}

/// The alternatives of each rule.
pub(crate) struct Grammar(HashMap<String, Vec<String>>);

impl Grammar {
    pub(crate) fn load() -> Self {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/differential");
        let read = |name| fs::read_to_string(format!("{folder}/{name}")).unwrap();
        let text = read("expressions.txt") + &read("statements.txt");
        let (mut rules, mut name) = (HashMap::<_, Vec<_>>::new(), "");
        for line in text
            .lines()
            .filter(|it| !it.is_empty() && !it.starts_with('#'))
        {
            if let Some(header) = line.strip_prefix('[') {
                name = header.trim_end_matches(']');
                continue;
            }
            let weighted = line.split_once("* ");
            let weighted = weighted.and_then(|(weight, rest)| Some((weight.parse().ok()?, rest)));
            let (weight, alternative) = weighted.unwrap_or((1, line));
            let alternatives = rules.entry(name.to_owned()).or_default();
            alternatives.extend(repeat_n(alternative.to_owned(), weight));
        }
        Self(rules)
    }

    pub(crate) fn statement(&self, tables: &[Table], random: &mut ChaCha8Rng) -> Statement {
        let name = self.0["table"].choose(random).unwrap();
        let table = tables.iter().find(|table| table.name == name).unwrap();
        let (is_ordered, depth) = (random.random_bool(0.15), random.random_range(1..=DEPTH_MAX));
        let mut expansion = Expansion {
            grammar: self,
            table,
            random,
        };
        let rule = if is_ordered { "ordered" } else { "unordered" };
        let sql = expansion.rule(rule, "t", depth);
        Statement { sql, is_ordered }
    }
}

/// The state while one statement is generated.
struct Expansion<'a> {
    grammar: &'a Grammar,
    table: &'a Table,
    random: &'a mut ChaCha8Rng,
}

impl Expansion<'_> {
    fn rule(&mut self, name: &str, alias: &str, depth: u32) -> String {
        let (rules, leaf) = (&self.grammar.0, format!("{name}.leaf"));
        let (name, depth) = match rules.contains_key(&leaf) {
            true if depth == 0 || self.random.random_bool(0.15) => (leaf.as_str(), 0),
            true => (name, depth - 1),
            false => (name, depth),
        };
        let names = [name.to_owned(), format!("{name}@{}", self.table.name)];
        let alternatives = names.iter().filter_map(|name| rules.get(name)).flatten();
        let alternatives: Vec<&String> = alternatives.collect();
        let alternative = alternatives.choose(self.random);
        let mut rest = alternative
            .unwrap_or_else(|| panic!("no rule {name}"))
            .as_str();

        let (mut text, mut named) = (String::new(), HashMap::<&str, String>::new());
        while let Some((before, after)) = rest.split_once('{') {
            let (placeholder, after) = after.split_once('}').unwrap();
            text += before;
            if placeholder.contains('|') {
                let choices: Vec<&str> = placeholder.split('|').collect();
                text += *choices.choose(self.random).unwrap();
            } else if let Some(name) = placeholder.strip_prefix('$') {
                text += &named[name];
            } else {
                let (name, placeholder) = placeholder.split_once('=').unwrap_or(("", placeholder));
                named.insert(name, self.placeholder(placeholder, alias, depth));
                text += &named[name];
            }
            rest = after;
        }
        text + rest
    }

    fn placeholder(&mut self, placeholder: &str, alias: &str, depth: u32) -> String {
        let (alias, name) = placeholder.split_once(':').unwrap_or((alias, placeholder));
        match (name, name.strip_prefix("column ")) {
            ("table", _) => self.table.name.to_owned(),
            ("alias", _) => alias.to_owned(),
            (_, Some(type_name)) => self.column(type_name, alias),
            _ => self.rule(name, alias, depth),
        }
    }

    fn column(&mut self, type_name: &str, alias: &str) -> String {
        let columns = self.table.columns.iter().filter(|(name, column_type)| {
            column_type.name() == type_name && !RANDOM_COLUMNS.contains(&name.as_str())
        });
        match columns.collect::<Vec<_>>().choose(self.random) {
            Some((name, _)) => format!("{alias}.{name}"),
            None => self.rule(&format!("{type_name}.literal"), alias, 0),
        }
    }
}
