//! The text form of each step's report.

use std::fmt::{self, Formatter};

use sextant_migrate::{
    Cancelled, CheckReport, Comparison, Contents, CutoverReport, Detached, Finding, StartReport, VerifyReport,
};

use crate::table::{counted, printable};
use crate::target::Render;

fn write_findings(report: &CheckReport, f: &mut Formatter<'_>) -> fmt::Result {
    let mut line = |one: &Finding| {
        writeln!(
            f,
            "{}: {}: {}",
            if one.is_obstacle { "obstacle" } else { "note" },
            printable(&one.object),
            printable(&one.problem)
        )
    };
    report.findings.iter().try_for_each(&mut line)
}

impl Render for CheckReport {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write_findings(self, f)?;
        match self.findings.iter().filter(|one| one.is_obstacle).count() {
            0 => writeln!(f, "The database can be migrated. Nothing was changed."),
            count => writeln!(f, "Found {}. Nothing was changed.", counted(count, "obstacle")),
        }
    }
}

impl Render for StartReport {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Some(tables) = self.tables else { return self.check.render(f) };
        write_findings(&self.check, f)?;
        writeln!(
            f,
            "The target has {} and follows the source. It is read-only until `sextant migrate cutover`.",
            counted(tables, "table")
        )
    }
}

fn describe(contents: &Contents) -> String {
    match contents {
        Contents::Read { rows, checksum } => format!("{} with checksum {checksum}", counted(rows, "row")),
        Contents::Unreadable { error } => format!("an error ({})", printable(error)),
    }
}

impl Render for VerifyReport {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let different: Vec<&Comparison> = self.tables.iter().filter(|one| !one.is_equal).collect();
        for Comparison { table, source, target, .. } in &different {
            let (source, target) = (describe(source), describe(target));
            writeln!(f, "{}: the source has {source}, the target {target}", printable(table))?;
        }
        for (list, outlook) in [
            (&self.differences, ""),
            (&self.pending, ". The cutover carries them"),
            (&self.tolerated, ". This stops no cutover"),
        ] {
            for one in list {
                writeln!(f, "{}: {}{outlook}", printable(&one.object), printable(&one.problem))?;
            }
        }
        self.notes.iter().try_for_each(|note| writeln!(f, "{}", printable(note)))?;
        let rows: u64 = self
            .tables
            .iter()
            .map(|one| if let Contents::Read { rows, .. } = one.source { rows } else { 0 })
            .sum();
        let verdict = match (different.len(), self.differences.len()) {
            (0, 0) if !self.tolerated.is_empty() => {
                "they differ, but in nothing that stops a cutover".to_owned()
            }
            (0, 0) if self.pending.is_empty() => "all are equal".to_owned(),
            (0, 0) => "they differ only in what the cutover carries".to_owned(),
            (0, others) => counted(others, "difference"),
            (tables, 0) => format!("{} not equal", counted(tables, "table")),
            (tables, others) => {
                format!("{} not equal, and {}", counted(tables, "table"), counted(others, "other difference"))
            }
        };
        let objects = counted(self.large_objects, "large object");
        writeln!(
            f,
            "Compared {} with {}, {objects}, the schemas and the roles: {verdict}.",
            counted(self.tables.len(), "table"),
            counted(rows, "row")
        )
    }
}

impl Render for CutoverReport {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.notes.iter().try_for_each(|note| writeln!(f, "note: {}", printable(note)))?;
        if self.was_finished {
            write!(f, "The cutover is done already. ")?;
        }
        write!(f, "The target accepts writes, and the source is read-only.")?;
        if let Some(seconds) = self.pause_s {
            write!(f, " Writes paused for {seconds:.2} s, and {}", counted(self.sequences, "sequence"))?;
            for (count, what) in
                [(self.large_objects, "large object"), (self.unlogged_tables, "unlogged table")]
            {
                if count > 0 {
                    write!(f, " and {}", counted(count, what))?;
                }
            }
            write!(f, " moved.")?;
        }
        writeln!(f)?;
        if self.has_way_back {
            writeln!(f, "The source now follows the target.")?;
        }
        if !self.late_writes.is_empty() {
            writeln!(
                f,
                "Writes have passed the source's fence, and the target may lack them. Stop their client, and compare these tables: {}",
                printable(&self.late_writes.join(", "))
            )?;
        }
        Ok(())
    }
}

impl Render for Detached {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.notes.iter().try_for_each(|note| writeln!(f, "note: {}", printable(note)))?;
        let fence = if self.was_fenced { "The fence is lifted. " } else { "" };
        writeln!(
            f,
            "{fence}The database has nothing of the migration left, and what is written to it is not replicated."
        )
    }
}

impl Render for Cancelled {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let target = if self.had_subscription {
            "no longer follows it, and stays read-only"
        } else {
            "did not follow it"
        };
        writeln!(
            f,
            "The source accepts writes, and has no slot or publication for the migration. The target {target}."
        )
    }
}
