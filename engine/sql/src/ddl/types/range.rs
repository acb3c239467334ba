//! CREATE TYPE ... AS RANGE.

use sextant_catalog::Property;
use sextant_catalog::{AccessMethod, OperatorClass, quote_if_needed};
use sextant_parser::ast::{
    CreateFunction, DefinitionOption, FunctionBody, FunctionOption, FunctionParameter, FunctionResult,
    ObjectName, OptionValue, ParameterMode, TypeName,
};
use sextant_parser::build;
use sextant_values::{SqlError, SqlResult, SqlType, TypeCategory, sqlstate};

use crate::ddl::Ddl;
use crate::ddl::index::operator_class::check_default_class;

/// The longest name of a type, in bytes.
const NAME_MAX: usize = 63;

/// The options of a range type. `subtype_diff` is not kept: GiST indexes do not need it here.
#[derive(Default)]
struct RangeOptions {
    subtype: Option<TypeName>,
    operator_class: Option<TypeName>,
    collation: Option<TypeName>,
    multirange_name: Option<TypeName>,
    difference: Option<TypeName>,
}

impl RangeOptions {
    fn parse(options: &[DefinitionOption]) -> SqlResult<RangeOptions> {
        let mut found = RangeOptions::default();
        for option in options {
            let slot = match option.name.as_str() {
                "subtype" => &mut found.subtype,
                "subtype_opclass" => &mut found.operator_class,
                "collation" => &mut found.collation,
                "multirange_type_name" => &mut found.multirange_name,
                "subtype_diff" => &mut found.difference,
                "canonical" => return Err(SqlError::unsupported("a canonical function of a range type")),
                other => return Err(SqlError::syntax(format!("type attribute \"{other}\" not recognized"))),
            };
            let value = match &option.value {
                Some(OptionValue::Type(name)) => name.clone(),
                Some(OptionValue::Word(word) | OptionValue::String(word)) => {
                    let parsed = sextant_parser::parse_types(&quote_if_needed(word))
                        .ok()
                        .and_then(|mut one| one.pop());
                    parsed.ok_or_else(|| SqlError::syntax(format!("invalid name \"{word}\"")))?
                }
                _ => return Err(SqlError::syntax(format!("argument of {} must be a name", option.name))),
            };
            if slot.replace(value).is_some() {
                return Err(SqlError::syntax("conflicting or redundant options"));
            }
        }
        Ok(found)
    }
}

/// Derives the name of a multirange type from that of its range type.
fn default_multirange_name(range: &str) -> String {
    let mut name = match range.contains("range") {
        true => range.replacen("range", "multirange", 1),
        false => {
            format!("{}_multirange", &range[..range.floor_char_boundary(NAME_MAX - "_multirange".len())])
        }
    };
    name.truncate(name.floor_char_boundary(NAME_MAX));
    name
}

impl Ddl<'_> {
    pub(super) async fn create_range(
        &mut self,
        name: &ObjectName,
        options: &[DefinitionOption],
    ) -> SqlResult<()> {
        let options = RangeOptions::parse(options)?;
        let range = self.object_namespace(name).await?;
        self.refuse_type_name(range.0, &range.1)?;
        let subtype = self.range_subtype(&options)?;
        let multirange = match &options.multirange_name {
            Some(own) => self.object_namespace(&own.name).await?,
            None => (range.0, default_multirange_name(&range.1)),
        };
        self.refuse_type_name(multirange.0, &multirange.1).map_err(|error| {
            error
                .detail(format!("Failed while creating a multirange type for type \"{}\".", range.1))
                .hint("You can manually specify a multirange type name using the \"multirange_type_name\" attribute.")
        })?;
        let view = self.view();
        let [range_name, multirange_name] = [&range, &multirange].map(|(namespace, name)| {
            build::type_name(&[view.namespace_name(*namespace).unwrap_or_default(), name.as_str()])
        });
        self.db.catalog.create_range(self.txn, [range.clone(), multirange], subtype).await?;
        if let Some(collation) = options.collation.map(|own| own.name).filter(|own| own.name() != "default")
            && let Some(created) = self.view().find_type(range.0, &range.1).map(|info| info.oid)
        {
            self.db
                .catalog
                .set_property(self.txn, (created, 0), Property::RangeCollation, collation.name())
                .await?;
        }
        self.create_constructors(&range_name, &multirange_name, subtype).await
    }

    /// Resolves the subtype, and checks that the options ask for its default order.
    fn range_subtype(&mut self, options: &RangeOptions) -> SqlResult<SqlType> {
        let name = options
            .subtype
            .as_ref()
            .ok_or_else(|| SqlError::syntax("type attribute \"subtype\" is required"))?;
        let resolved = self.binder()?.resolve_type_or_row_type(name)?;
        if resolved.user_type.is_some() || self.view().builtin_row_fields(resolved.ty).is_some() {
            return Err(SqlError::unsupported("a range type over a user-defined type"));
        }
        if sextant_values::extensions::defining(resolved.ty).is_some() {
            return Err(SqlError::unsupported(format!("a range type over {}", resolved.ty.name())));
        }
        let (subtype, view) = (SqlType::from_oid_unchecked(resolved.ty.oid), self.view());
        if matches!(subtype.category(), TypeCategory::Pseudo | TypeCategory::Unknown) {
            let message = format!("range subtype cannot be {}", subtype.name());
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }
        check_default_class(&view, AccessMethod::Btree, subtype).map_err(|error| {
            error.hint("You must specify an operator class for the range type or define a default operator class for the subtype.")
        })?;
        let default_class = OperatorClass::default_for(AccessMethod::Btree, subtype).map(|class| class.name);
        if options.operator_class.as_ref().is_some_and(|class| Some(class.name.name()) != default_class) {
            return Err(SqlError::unsupported("a range type with an operator class other than the default"));
        }
        let is_byte_order = match options.collation.as_ref().map(|collation| collation.name.name()) {
            Some(_) if !subtype.is_collatable() => {
                let message = "range collation specified but subtype does not support collation";
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            }
            None | Some("default") => {
                !subtype.is_collatable() || view.default_collation().order.is_byte_order()
            }
            Some(name) => matches!(name, "C" | "POSIX"),
        };
        match is_byte_order {
            true => Ok(subtype),
            false => Err(SqlError::unsupported("a range type with a linguistic collation")
                .hint("Specify collation = \"C\".")),
        }
    }

    /// Creates the functions that are named after a new range type and its multirange type.
    async fn create_constructors(
        &mut self,
        range: &TypeName,
        multirange: &TypeName,
        subtype: SqlType,
    ) -> SqlResult<()> {
        let parameter = |mode, ty| FunctionParameter { mode, name: None, ty, default: None };
        let bound = parameter(ParameterMode::In, build::type_name(&[subtype.catalog_name()]));
        let flags = parameter(ParameterMode::In, build::type_name(&["pg_catalog", "text"]));
        let one = parameter(ParameterMode::In, range.clone());
        let many = parameter(ParameterMode::Variadic, TypeName { array_bounds: vec![None], ..range.clone() });
        for create in [
            constructor(range, "_range_constructor", vec![bound.clone(), bound.clone()], Some("[)")),
            constructor(range, "_range_constructor", vec![bound.clone(), bound, flags], None),
            constructor(multirange, "_multirange_constructor", Vec::new(), None),
            constructor(multirange, "_multirange_constructor", vec![one], None),
            constructor(multirange, "_multirange_constructor", vec![many], None),
        ] {
            self.create_function(&create).await?;
        }
        Ok(())
    }
}

/// Defines a function named after `ty` that calls `builtin` with a NULL of that type, its own arguments and
/// the `flags` of the bounds.
fn constructor(
    ty: &TypeName,
    builtin: &str,
    parameters: Vec<FunctionParameter>,
    flags: Option<&str>,
) -> CreateFunction {
    let mut args = vec![build::cast(build::null(), ty.clone())];
    args.extend((1..).map(build::parameter).take(parameters.len()).chain(flags.map(build::string)));
    CreateFunction {
        procedure: false,
        or_replace: false,
        name: ty.name.clone(),
        parameters,
        returns: Some(FunctionResult::Type(ty.clone())),
        options: vec![
            FunctionOption::Language("sql".to_owned()),
            FunctionOption::Immutable,
            FunctionOption::Parallel("safe".to_owned()),
        ],
        body: Some(FunctionBody::Return(build::builtin_call(builtin, args))),
    }
}
