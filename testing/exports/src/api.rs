//! Lists what other crates can rely on, as facts under the paths by which they reach them.

use std::collections::{BTreeMap, BTreeSet};

use syn::punctuated::Punctuated;
use syn::{Attribute, Fields, ImplItem, Item, ItemImpl, ItemMacro, ItemTrait, Signature, Token, TraitItem};

use crate::modules::{Target, Workspace, heading, is_for_tests, is_public};
use crate::signature::{function, generics, lifetimes, words};

#[derive(Default)]
pub(crate) struct Api {
    /// The description of each item, field, variant and implementation. A later build must have an equal one.
    facts: BTreeMap<String, String>,
    /// The name under which the type or trait at each path is defined. Descriptions use these names.
    defined_names: BTreeMap<String, String>,
    /// The items that an implementation of each trait must define. A later build may not add one.
    required: BTreeMap<String, BTreeSet<String>>,
}

/// A block, and whether it is for the item under which it is listed. Otherwise it only names the item, as `impl From<Own> for u8` does.
type Block<'w> = (&'w ItemImpl, bool);
type Implementations<'w> = BTreeMap<Target, Vec<Block<'w>>>;

fn implementations(workspace: &Workspace) -> Implementations<'_> {
    let mut all = Implementations::new();
    for (id, module) in workspace.modules.iter().enumerate() {
        for item in &module.items {
            let Item::Impl(block) = item else { continue };
            if is_for_tests(&block.attrs) {
                continue;
            }
            let own = match &*block.self_ty {
                syn::Type::Path(own) => workspace.type_named(id, &own.path),
                _ => None,
            };
            match own {
                Some(target) => all.entry(target).or_default().push((block, true)),
                None => {
                    for name in heading_of(block, "Self").split(' ') {
                        let named = workspace.resolve(id, &[name.to_owned()]).into_iter();
                        for target in named.filter(|target| matches!(target, Target::Item(..))) {
                            all.entry(workspace.without_alias(target)).or_default().push((block, false));
                        }
                    }
                }
            }
        }
    }
    all
}

/// Returns the trait and the type of an implementation.
fn heading_of(block: &ItemImpl, own: &str) -> String {
    let implemented = block.trait_.as_ref().map(|(_, path, _)| path);
    format!("{} for {}", words(implemented, own), words(&block.self_ty, own))
}

fn has_attribute(attributes: &[Attribute], name: &str) -> bool {
    attributes.iter().any(|one| one.path().is_ident(name))
}

fn is_exhaustive(attributes: &[Attribute]) -> bool {
    !has_attribute(attributes, "non_exhaustive")
}

fn derived_traits(attributes: &[Attribute]) -> impl Iterator<Item = syn::Path> {
    let lists = attributes.iter().filter(|one| one.path().is_ident("derive"));
    lists
        .flat_map(|list| list.parse_args_with(Punctuated::<syn::Path, Token![,]>::parse_terminated))
        .flatten()
}

impl Api {
    pub(crate) fn of(workspace: &Workspace) -> Api {
        let (mut api, blocks) = (Api::default(), implementations(workspace));
        // Each entry has the modules on its path, because a module can export its own ancestor.
        let mut next: Vec<(String, Vec<usize>)> =
            workspace.roots.iter().map(|(name, root)| (name.clone(), vec![*root])).collect();
        while let Some((prefix, modules)) = next.pop() {
            for (name, target) in workspace.exports(modules[modules.len() - 1]) {
                let (path, target) = (format!("{prefix}::{name}"), workspace.without_alias(target));
                match (&target, workspace.item(&target)) {
                    (Target::Module(module), _) if !modules.contains(module) => {
                        next.push((path, [&modules[..], &[*module]].concat()));
                    }
                    (_, Some(item)) => {
                        api.add_item(&path, item, blocks.get(&target).map_or(&[], Vec::as_slice))
                    }
                    _ => api.add(path, String::new()),
                }
            }
        }
        for (id, module) in workspace.modules.iter().enumerate() {
            for item in &module.items {
                if let Item::Macro(ItemMacro { ident: Some(name), attrs, .. }) = item
                    && has_attribute(attrs, "macro_export")
                {
                    api.add(format!("{}::{name}!", workspace.crate_of(id)), String::new());
                }
            }
        }
        api
    }

    pub(crate) fn len(&self) -> usize {
        self.facts.len()
    }

    fn add(&mut self, path: String, description: String) {
        self.facts.insert(path, description);
    }

    fn add_item(&mut self, path: &str, item: &Item, blocks: &[Block<'_>]) {
        let Some((own, _, attributes)) = heading(item) else { return };
        if !has_attribute(attributes, "cfg") {
            self.add(format!("{path} (without a cfg)"), String::new());
        }
        let description = match item {
            Item::Fn(of) => return self.add_function(path.to_owned(), &of.sig, &own),
            Item::Const(of) => return self.add(path.to_owned(), format!("const {}", words(&of.ty, &own))),
            Item::Static(of) => return self.add(path.to_owned(), format!("static {}", words(&of.ty, &own))),
            Item::Type(of) => format!("type{} = {}", generics(&of.generics, &own), words(&of.ty, &own)),
            Item::Struct(of) => {
                self.add_fields(path, (&of.fields, attributes), false, &own);
                format!("struct{}{}", lifetimes(&of.generics), generics(&of.generics, &own))
            }
            Item::Enum(of) => {
                let variants = of.variants.iter().filter(|variant| !is_for_tests(&variant.attrs));
                let mut names = BTreeSet::new();
                for variant in variants {
                    let at = format!("{path}::{}", variant.ident);
                    self.add_fields(&at, (&variant.fields, &variant.attrs), true, &own);
                    if let Some((_, number)) = &variant.discriminant {
                        self.add(format!("{at} (number)"), words(number, &own));
                    }
                    self.add(at, "variant".to_owned());
                    // thiserror implements `From` for such a field.
                    for field in variant.fields.iter().filter(|field| has_attribute(&field.attrs, "from")) {
                        self.add(
                            format!("{path} implements From < {} >", words(&field.ty, &own)),
                            String::new(),
                        );
                    }
                    names.insert(variant.ident.to_string());
                }
                if is_exhaustive(attributes) {
                    self.add(format!("{path} (all variants)"), Vec::from_iter(names).join(","));
                }
                format!("enum{}{}", lifetimes(&of.generics), generics(&of.generics, &own))
            }
            Item::Trait(of) => {
                self.add_trait_items(path, of);
                let keyword = if of.unsafety.is_some() { "unsafe trait" } else { "trait" };
                format!("{keyword}{} {}", generics(&of.generics, &own), words(&of.supertraits, &own))
            }
            _ => String::new(),
        };
        self.add(path.to_owned(), description);
        for derived in derived_traits(attributes) {
            self.add(format!("{path} implements {}", words(derived, &own)), String::new());
        }
        blocks.iter().for_each(|block| self.add_block(path, *block, &own));
        self.defined_names.insert(path.to_owned(), own);
    }

    fn add_function(&mut self, path: String, signature: &Signature, own: &str) {
        if signature.constness.is_some() {
            self.add(format!("{path}() (in constants)"), String::new());
        }
        self.add(format!("{path}()"), function(signature, own));
    }

    /// Adds the public fields. If there are no others, literals and patterns also depend on their list.
    fn add_fields(
        &mut self,
        path: &str,
        (fields, attributes): (&Fields, &[Attribute]),
        in_enum: bool,
        own: &str,
    ) {
        let mut names = BTreeSet::new();
        let public = fields.iter().enumerate().filter(|(_, field)| in_enum || is_public(&field.vis));
        for (position, field) in public {
            let name = field.ident.as_ref().map_or(position.to_string(), ToString::to_string);
            self.add(format!("{path}.{name}"), words(&field.ty, own));
            names.insert(name);
        }
        if names.len() == fields.len() && is_exhaustive(attributes) {
            let form = if matches!(fields, Fields::Unit) { "unit" } else { "list" };
            self.add(format!("{path} (all fields)"), format!("{form} {}", Vec::from_iter(names).join(",")));
        }
    }

    fn add_trait_items(&mut self, path: &str, of: &ItemTrait) {
        let mut required = BTreeSet::new();
        for item in &of.items {
            let (name, has_default) = match item {
                TraitItem::Fn(one) => {
                    self.add_function(format!("{path}::{}", one.sig.ident), &one.sig, "Self");
                    (&one.sig.ident, one.default.is_some())
                }
                TraitItem::Const(one) => {
                    self.add(format!("{path}::{}", one.ident), words(&one.ty, "Self"));
                    (&one.ident, one.default.is_some())
                }
                TraitItem::Type(one) => {
                    self.add(format!("{path}::{}", one.ident), words(&one.bounds, "Self"));
                    (&one.ident, one.default.is_some())
                }
                _ => continue,
            };
            required.extend((!has_default).then(|| name.to_string()));
        }
        self.required.insert(path.to_owned(), required);
    }

    fn add_block(&mut self, path: &str, (block, is_own): Block<'_>, own: &str) {
        if let Some((_, implemented, _)) = &block.trait_ {
            let fact = match is_own {
                true => format!("{path} implements {}", words(implemented, own)),
                false => format!("{path} is named by impl {}", heading_of(block, own)),
            };
            for item in &block.items {
                if let ImplItem::Type(one) = item {
                    self.add(format!("{fact} with {} = {}", one.ident, words(&one.ty, own)), String::new());
                }
            }
            return self.add(fact, generics(&block.generics, own));
        }
        let bounds = generics(&block.generics, own);
        for item in &block.items {
            match item {
                ImplItem::Fn(one) if is_public(&one.vis) && !is_for_tests(&one.attrs) => {
                    self.add_function(format!("{path}::{}", one.sig.ident), &one.sig, own);
                    if !bounds.is_empty() {
                        self.add(format!("{path}::{}() (bounds)", one.sig.ident), bounds.clone());
                    }
                }
                ImplItem::Const(one) if is_public(&one.vis) && !is_for_tests(&one.attrs) => {
                    self.add(format!("{path}::{}", one.ident), format!("const {}", words(&one.ty, own)));
                }
                _ => {}
            }
        }
    }

    /// Describes each fact of this API that a later one does not keep.
    pub(crate) fn breaks_in(&self, later: &Api) -> Vec<String> {
        // A type may have been renamed, and have left an alias at its path.
        let renames: BTreeSet<(&str, &str)> = self
            .defined_names
            .iter()
            .filter_map(|(path, name)| Some((name.as_str(), later.defined_names.get(path)?.as_str())))
            .collect();
        let is_kept = |was: &str, is: &str| {
            was.split(' ').count() == is.split(' ').count()
                && was.split(' ').zip(is.split(' ')).all(|pair| pair.0 == pair.1 || renames.contains(&pair))
        };
        let mut breaks = Vec::new();
        for (path, was) in &self.facts {
            match later.facts.get(path) {
                // An import that could not be followed promises only its name.
                Some(is) if was.is_empty() || is_kept(was, is) => {}
                Some(is) => breaks.push(format!("{path} was `{was}` and is `{is}`")),
                None => {
                    let own = format!("{} ", path.split(' ').next().unwrap_or_default());
                    let mut others =
                        later.facts.range(own.clone()..).take_while(|(key, _)| key.starts_with(&own));
                    if !others.any(|(key, _)| is_kept(path, key)) {
                        breaks.push(format!("{path} is gone"));
                    }
                }
            }
        }
        for (path, before) in &self.required {
            let added = later.required.get(path).into_iter().flat_map(|now| now.difference(before));
            breaks.extend(added.map(|name| format!("{path} now requires {name}")));
        }
        breaks
    }
}
