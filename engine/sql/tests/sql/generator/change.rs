//! Random INSERT, UPDATE and DELETE statements.

use super::query::canonical;
use super::schema::{Column, Relation, qualified};
use super::types::Family;
use super::{Generator, Statement};

impl Generator {
    pub(super) fn change(&mut self) -> Statement {
        let tables: Vec<Relation> =
            self.relations.iter().filter(|relation| relation.is_table).cloned().collect();
        let table = self.pick(&tables);
        let (name, own) = (&table.name, qualified("target", &table.columns));
        self.budget /= table.cost;
        let kind = self.rng.below(5);
        let sql = match kind {
            0 => {
                let query = self.query(&[Family::Int], &[], 1);
                let rest: Vec<String> = own[2..].iter().map(|column| self.literal(column.family)).collect();
                format!(
                    "insert into {name} as target select null, c0 % 8, {} from ({}) source order by c0 limit 2",
                    rest.join(", "),
                    query.sql
                )
            }
            1 | 2 => {
                // Never update the unique `id` column.
                let column = self.pick(&table.columns[1..]);
                let value = match column.family {
                    Family::Int => format!("{} % 8", self.value(Family::Int, &own, 2)),
                    family if family.is_exact() => self.value(family, &own, 2),
                    family => self.literal(family),
                };
                format!(
                    "update {name} target set {} = {value}{}",
                    column.name,
                    self.rows_to_change("from", &own)
                )
            }
            _ => format!("delete from {name} target{}", self.rows_to_change("using", &own)),
        };
        Statement::Change {
            sql: format!("{sql} returning {}", canonical(&own)),
            contents: format!("select * from {name}"),
            // Most deletions are rolled back, or the tables would soon be empty.
            commits: kind < 3 || self.rng.chance(6),
        }
    }

    /// Generates the clauses that select the rows to change, sometimes with a join introduced by `keyword`.
    fn rows_to_change(&mut self, keyword: &str, own: &[Column]) -> String {
        if !self.rng.chance(3) {
            return format!(" where {}", self.condition(own, 2));
        }
        let (from, others) = self.from(&[], 1);
        let (equality, condition) =
            (self.equality(own, &others), self.condition(&[own, &others].concat(), 1));
        format!(" {keyword} {from} where {equality} and {condition}")
    }
}
