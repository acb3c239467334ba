//! The payload of a Raft log entry. [`Command`] was released as an exhaustive enum, so later commands are
//! variants here. In JSON, both kinds look like variants of one enum.

use std::fmt::{self, Display, Formatter};

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use sextant_redo::FeatureLevel;

use crate::branch_jobs::JobChange;
use crate::registry::RegistryChange;
use crate::state::Command;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) enum Proposal {
    Registry(RegistryChange),
    BranchJob(JobChange),
    #[serde(untagged)]
    Command(Command),
}

impl Proposal {
    /// Returns the feature level that a build needs to apply this entry.
    pub(super) fn required_level(&self) -> FeatureLevel {
        match self {
            Proposal::Registry(_) | Proposal::BranchJob(_) => FeatureLevel::REGISTRIES,
            Proposal::Command(command) => command.required_level(),
        }
    }
}

impl From<Command> for Proposal {
    fn from(command: Command) -> Proposal {
        Proposal::Command(command)
    }
}

// The derived implementation would not say which variant or field is unknown.
impl<'de> Deserialize<'de> for Proposal {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Proposal, D::Error> {
        let value = Value::deserialize(deserializer)?;
        let only = value.as_object().filter(|variants| variants.len() == 1);
        match only.and_then(|variant| variant.iter().next()).map(|(name, change)| (name.as_str(), change)) {
            Some(("Registry", change)) => RegistryChange::deserialize(change).map(Proposal::Registry),
            Some(("BranchJob", change)) => JobChange::deserialize(change).map(Proposal::BranchJob),
            _ => Command::deserialize(&value).map(Proposal::Command),
        }
        .map_err(D::Error::custom)
    }
}

impl Display for Proposal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Proposal::Registry(_) => f.write_str("registry"),
            Proposal::BranchJob(_) => f.write_str("branch job"),
            Proposal::Command(command) => command.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_kinds_keep_their_encoding_and_an_unknown_one_is_named() {
        for text in [
            r#"{"Registry":{"Miss":{"id":7}}}"#,
            r#"{"BranchJob":{"Abandon":{"job":1,"beats":2}}}"#,
            r#"{"RemoveMember":{"id":18446744073709551615}}"#,
        ] {
            let proposal: Proposal = serde_json::from_str(text).unwrap();
            assert_eq!(serde_json::to_string(&proposal).unwrap(), text);
        }
        let error = serde_json::from_str::<Proposal>(r#"{"Later":{}}"#).unwrap_err();
        assert!(error.to_string().contains("unknown variant `Later`"), "{error}");
    }
}
