//! The bodies of the API's requests to restore and to rewind a volume, and the operations that they ask for.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::Consent;
use crate::managed::{ManageError, Manager};
use crate::moment;
use crate::recovery::{self, NewVolume, SourceState};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Restore {
    to: String,
    at: Option<String>,
    restore_point: Option<String>,
    #[serde(default)]
    dry_run: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Rewind {
    at: Option<String>,
    restore_point: Option<String>,
    #[serde(default)]
    undo: bool,
    #[serde(default)]
    dry_run: bool,
}

fn state(
    volume: String,
    at: Option<String>,
    restore_point: Option<String>,
) -> Result<SourceState, ManageError> {
    if at.is_some() && restore_point.is_some() {
        return Err(ManageError::Invalid("give either at or restore_point; nothing was changed".to_owned()));
    }
    let at = at.as_deref().map(moment::parse).transpose().map_err(ManageError::Invalid)?;
    Ok(SourceState { volume, at, restore_point })
}

impl Restore {
    pub(super) async fn run(self, manager: &Manager, volume: String) -> Result<Value, ManageError> {
        let from = state(volume, self.at, self.restore_point)?;
        let place = manager.open_archive(None).await?;
        let to = NewVolume { name: self.to, has_endpoint: true, is_dry_run: self.dry_run };
        Ok(json!(recovery::restore(manager, &place, from, (None, None), to, false).await?))
    }
}

impl Rewind {
    pub(super) async fn run(self, manager: &Manager, volume: String) -> Result<Value, ManageError> {
        if self.undo == (self.at.is_some() || self.restore_point.is_some()) {
            let why = "give exactly one of at, restore_point and undo; nothing was changed";
            return Err(ManageError::Invalid(why.to_owned()));
        }
        let consent = if self.dry_run { Consent::DryRun } else { Consent::Given };
        Ok(match self.undo {
            true => json!(recovery::undo_rewind(manager, &volume, consent).await?),
            false => {
                json!(recovery::rewind(manager, state(volume, self.at, self.restore_point)?, consent).await?)
            }
        })
    }
}
