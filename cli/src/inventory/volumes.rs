//! Formats the table of `sextant volume list`.

use crate::status::report::{PgStatus, Volume};
use crate::table::{Table, or_dash};

pub(super) fn table(volumes: &[Volume]) -> Table {
    let mut table = Table::new([
        "VOLUME",
        "WRITER",
        "EPOCH",
        "VDL",
        "SEGMENTS",
        "ENCRYPTED",
        "GROUPS",
        "COPIES",
        "STATE",
    ]);
    for volume in volumes {
        let writer = volume.writer.as_ref();
        let paused =
            volume.paused.as_ref().map(|engine| format!("{} at {}, paused", engine.instance, engine.address));
        let fewest = volume.pgs.iter().min_by_key(|pg| pg.takes_log());
        table.row([
            volume.name.clone(),
            or_dash(writer.map(|writer| format!("{} at {}", writer.instance, writer.address)).or(paused)),
            volume.epoch.to_string(),
            or_dash(writer.and_then(|writer| writer.vdl)),
            volume.segments.to_string(),
            if volume.encrypted { "yes" } else { "no" }.to_owned(),
            volume.pgs.len().to_string(),
            or_dash(fewest.map(|pg| format!("{}/{}", pg.takes_log(), pg.segments.len()))),
            state(volume),
        ]);
    }
    table
}

/// Describes the volume's state: an unresponsive writer if it has one, otherwise the state of its least
/// healthy protection group.
fn state(volume: &Volume) -> String {
    if volume.writer.as_ref().is_some_and(|writer| !writer.alive) {
        return "NO SQL: its engine is not responding".to_owned();
    }
    let worst = volume.pgs.iter().min_by_key(|pg: &&PgStatus| (pg.recoverable, pg.writable, pg.takes_log()));
    worst.map_or("not opened yet", PgStatus::verdict).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::samples::{pg, volume};

    #[test]
    fn the_worst_group_counts() {
        let both = Volume { pgs: vec![pg(6), pg(4)], ..volume(pg(6)) };
        assert_eq!(state(&both), "writable, degraded");
        let text = table(std::slice::from_ref(&both)).to_string();
        assert!(
            text.contains(
                "main    engine-1 at 127.0.0.1:5440  3      712  full-tail  yes        2       4/6"
            ),
            "{text}"
        );
        let silent =
            both.writer.clone().map(|writer| crate::status::report::Writer { alive: false, ..writer });
        assert!(state(&Volume { writer: silent, ..both }).starts_with("NO SQL"));
    }
}
