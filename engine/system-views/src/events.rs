//! The `pg_event_trigger` catalog, and the functions that report DDL commands and dropped objects to event triggers.

use sextant_catalog::shown_oids::shown_key;
use sextant_catalog::{CatalogEvent, EventObject, EventTrigger, ObjectAddress};
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType};

use super::{Definition, SystemScanContext};

const PROTOCOL_VIOLATED: &str = "39P03";

pub(super) const ALL: &[Definition] = &[
    (
        3466,
        "pg_event_trigger",
        "oid oid, evtname name, evtevent name, evtowner oid, evtfoid oid, evtenabled char, evttags _text",
        |relation, seen| {
            let row = |one: EventTrigger| {
                let tags = match one.command_tags.is_empty() {
                    true => Datum::Null,
                    false => texts(&one.command_tags),
                };
                relation.row(&[
                    ("oid", Datum::Oid(one.oid)),
                    ("evtname", Datum::text(one.name)),
                    ("evtevent", Datum::text(one.event)),
                    ("evtowner", Datum::Oid(seen.view.owner_of(ObjectAddress::EventTrigger(one.oid)))),
                    ("evtfoid", Datum::Oid(one.function_oid)),
                    ("evtenabled", Datum::text(one.enabled_state)),
                    ("evttags", tags),
                ])
            };
            Ok(seen.view.event_triggers().into_iter().map(row).collect())
        },
    ),
    (
        12_401,
        "pg_event_trigger_ddl_commands",
        "classid oid, objid oid, objsubid int4, command_tag text, object_type text, schema_name text, \
         object_identity text, in_extension bool, command text",
        |relation, seen| {
            let event = event(seen, "ddl_command_end", "an event trigger function", relation.name)?;
            let row = |(tag, object): &(String, EventObject)| {
                let in_extension = event.tag == "CREATE EXTENSION" && *tag != event.tag;
                let own =
                    [("command_tag", Datum::text(tag.as_str())), ("in_extension", Datum::Bool(in_extension))];
                relation.row(&[&of_object(object)[..], &own].concat())
            };
            Ok(event.changed_objects.iter().map(row).collect())
        },
    ),
    (
        12_402,
        "pg_event_trigger_dropped_objects",
        "classid oid, objid oid, objsubid int4, original bool, normal bool, is_temporary bool, object_type text, \
         schema_name text, object_name text, object_identity text, address_names _text, address_args _text",
        |relation, seen| {
            let event = event(seen, "sql_drop", "a sql_drop event trigger function", relation.name)?;
            let is_dependent = |object: &EventObject| {
                let kind = object.object_type;
                matches!(kind, "index" | "trigger" | "default value" | "policy" | "statistics object")
                    || kind.ends_with(" constraint")
            };
            let has_whole = !event.dropped_objects.iter().all(is_dependent);
            let row = |object: &EventObject| {
                let is_part = has_whole && is_dependent(object);
                let is_named = object.address_names.len() <= 2 && object.argument_types.is_empty();
                let name = object.address_names.last().filter(|_| is_named);
                let own = [
                    ("original", Datum::Bool(!is_part)),
                    ("normal", Datum::Bool(false)),
                    ("is_temporary", Datum::Bool(object.is_temporary())),
                    ("object_name", name.map_or(Datum::Null, |name| Datum::text(name.as_str()))),
                    ("address_names", texts(&object.address_names)),
                    ("address_args", texts(&object.argument_types)),
                ];
                relation.row(&[&of_object(object)[..], &own].concat())
            };
            Ok(event.dropped_objects.iter().map(row).collect())
        },
    ),
];

fn texts(all: &[String]) -> Datum {
    Datum::array(Array::from_items(SqlType::TEXT, all.iter().map(|one| Datum::text(one.as_str())).collect()))
}

/// Returns the event that the running event trigger was fired for. Fails with 39P03 outside a trigger for the event `name`.
fn event<'a>(
    seen: &SystemScanContext<'a>,
    name: &str,
    whom: &str,
    asked: &str,
) -> SqlResult<&'a CatalogEvent> {
    seen.cx
        .ctx
        .event()
        .filter(|event| event.name == name)
        .ok_or_else(|| SqlError::new(PROTOCOL_VIOLATED, format!("{asked}() can only be called in {whom}")))
}

fn of_object(object: &EventObject) -> [(&'static str, Datum); 6] {
    let (class, oid, part) = shown_key(object.object_key);
    // A change of privileges names only a type of object.
    let known = |value: Datum| if class == 0 { Datum::Null } else { value };
    [
        ("classid", known(Datum::Oid(class))),
        ("objid", known(Datum::Oid(oid))),
        ("objsubid", known(Datum::Int4(part))),
        ("object_type", Datum::text(object.object_type)),
        ("schema_name", object.schema().map_or(Datum::Null, Datum::text)),
        ("object_identity", known(Datum::text(object.identity.as_str()))),
    ]
}
