//! Renders DDL for publications and subscriptions.

use std::fmt::{Display, Formatter, Result};

use super::options::{Definition, Options};
use crate::ast::{
    AlterPublication, AlterSubscription, CreatePublication, CreateSubscription, ListChange,
    PublicationChange, PublishedObject, SubscriptionChange,
};
use crate::render::{Joined, Name, Names, Text, when};

impl Display for PublishedObject {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            PublishedObject::Schema(None) => f.write_str("TABLES IN SCHEMA CURRENT_SCHEMA"),
            PublishedObject::Schema(Some(name)) => write!(f, "TABLES IN SCHEMA {}", Name(name)),
            PublishedObject::Table { relation, columns, filter } => {
                write!(f, "TABLE {relation}")?;
                if !columns.is_empty() {
                    write!(f, " ({})", Names(columns))?;
                }
                filter.iter().try_for_each(|filter| write!(f, " WHERE ({filter})"))
            }
        }
    }
}

impl Display for ListChange {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(match self {
            ListChange::Add => "ADD",
            ListChange::Set => "SET",
            ListChange::Drop => "DROP",
        })
    }
}

impl Display for CreatePublication {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE PUBLICATION {}{}", Name(&self.name), when(self.all_tables, " FOR ALL TABLES"))?;
        write!(f, "{}{}", when(!self.objects.is_empty(), " FOR "), Joined(&self.objects, ", "))?;
        Options(" WITH ", &self.options, Definition).fmt(f)
    }
}

impl Display for AlterPublication {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER PUBLICATION {} ", Name(&self.name))?;
        match &self.change {
            PublicationChange::Options(options) => Options("SET ", options, Definition).fmt(f),
            PublicationChange::Objects(change, objects) => write!(f, "{change} {}", Joined(objects, ", ")),
        }
    }
}

impl Display for CreateSubscription {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE SUBSCRIPTION {} CONNECTION {}", Name(&self.name), Text(&self.connection))?;
        write!(
            f,
            " PUBLICATION {}{}",
            Names(&self.publications),
            Options(" WITH ", &self.options, Definition)
        )
    }
}

impl Display for AlterSubscription {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER SUBSCRIPTION {} ", Name(&self.name))?;
        match &self.change {
            SubscriptionChange::Connection(connection) => write!(f, "CONNECTION {}", Text(connection)),
            SubscriptionChange::Publications(change, names, options) => {
                write!(f, "{change} PUBLICATION {}{}", Names(names), Options(" WITH ", options, Definition))
            }
            SubscriptionChange::Refresh(options) => {
                write!(f, "REFRESH PUBLICATION{}", Options(" WITH ", options, Definition))
            }
            SubscriptionChange::Enable(is_enabled) => {
                f.write_str(if *is_enabled { "ENABLE" } else { "DISABLE" })
            }
            SubscriptionChange::Options(options) => Options("SET ", options, Definition).fmt(f),
            SubscriptionChange::Skip(options) => Options("SKIP ", options, Definition).fmt(f),
        }
    }
}
