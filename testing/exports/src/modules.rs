//! Loads the module trees of a workspace's libraries, and resolves paths in them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use quote::ToTokens;
use syn::{Attribute, Item, UseTree, Visibility};

/// What a name refers to.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Target {
    Module(usize),
    /// An item, by its module and its position there.
    Item(usize, usize),
    /// Something from another project or from a macro, by the last part of its path.
    Unknown(String),
}

/// A name that a module defines or imports.
struct Binding {
    name: String,
    is_public: bool,
    source: Source,
}

enum Source {
    Own(Target),
    Import(Vec<String>),
}

#[derive(Default)]
pub(crate) struct Module {
    parent: Option<usize>,
    pub(crate) items: Vec<Item>,
    bindings: Vec<Binding>,
    /// The paths of the glob imports, each with whether it is public.
    globs: Vec<(Vec<String>, bool)>,
}

#[derive(Default)]
pub(crate) struct Workspace {
    pub(crate) modules: Vec<Module>,
    /// The root module of each library, by the crate's name.
    pub(crate) roots: BTreeMap<String, usize>,
    found: RefCell<BTreeMap<Lookup, Vec<Target>>>,
}

/// A module, a name, and whether the name must be public there.
type Lookup = (usize, String, bool);

pub(crate) fn is_public(visibility: &Visibility) -> bool {
    matches!(visibility, Visibility::Public(_))
}

/// Whether an item is compiled only for the crate's own tests.
pub(crate) fn is_for_tests(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|one| one.meta.to_token_stream().to_string() == "cfg (test)")
}

/// Returns the name, the visibility and the attributes of an item that defines a name.
pub(crate) fn heading(item: &Item) -> Option<(String, bool, &[Attribute])> {
    let (name, visibility, attributes) = match item {
        Item::Const(of) => (&of.ident, &of.vis, &of.attrs),
        Item::Enum(of) => (&of.ident, &of.vis, &of.attrs),
        Item::Fn(of) => (&of.sig.ident, &of.vis, &of.attrs),
        Item::Static(of) => (&of.ident, &of.vis, &of.attrs),
        Item::Struct(of) => (&of.ident, &of.vis, &of.attrs),
        Item::Trait(of) => (&of.ident, &of.vis, &of.attrs),
        Item::Type(of) => (&of.ident, &of.vis, &of.attrs),
        Item::Union(of) => (&of.ident, &of.vis, &of.attrs),
        _ => return None,
    };
    Some((name.to_string(), is_public(visibility), attributes))
}

pub(crate) fn segments(path: &syn::Path) -> Vec<String> {
    path.segments.iter().map(|segment| segment.ident.to_string()).collect()
}

fn read(path: &Path) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(|error| format!("cannot read {}: {error}", path.display()))
}

fn manifest(folder: &Path) -> Result<toml::Table, String> {
    let path = folder.join("Cargo.toml");
    read(&path)?.parse().map_err(|error| format!("{} is invalid: {error}", path.display()))
}

fn parse(file: &Path) -> Result<Vec<Item>, String> {
    let tokens = read(file)?.parse::<TokenStream>().map_err(syn::Error::from);
    let parsed = tokens.and_then(|tokens| syn::parse2::<syn::File>(without_bodies(tokens)));
    parsed.map(|parsed| parsed.items).map_err(|error| format!("{} is invalid: {error}", file.display()))
}

/// Empties the bodies of functions. They promise nothing, and syn rejects some patterns that the compiler accepts.
fn without_bodies(tokens: TokenStream) -> TokenStream {
    let (mut kept, mut is_in_signature) = (Vec::<TokenTree>::new(), false);
    for mut token in tokens {
        match &token {
            // A function pointer has no name after `fn`.
            TokenTree::Ident(_) => {
                is_in_signature |= matches!(kept.last(), Some(TokenTree::Ident(word)) if word == "fn");
            }
            TokenTree::Punct(mark) if mark.as_char() == ';' => is_in_signature = false,
            TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => {
                let is_body = std::mem::take(&mut is_in_signature);
                let inner = if is_body { TokenStream::new() } else { without_bodies(group.stream()) };
                token = Group::new(Delimiter::Brace, inner).into();
            }
            _ => {}
        }
        kept.push(token);
    }
    kept.into_iter().collect()
}

impl Module {
    fn add_imports(&mut self, tree: &UseTree, mut path: Vec<String>, is_public: bool) {
        let (last, name) = match tree {
            UseTree::Path(part) => {
                path.push(part.ident.to_string());
                return self.add_imports(&part.tree, path, is_public);
            }
            UseTree::Group(group) => {
                return group.items.iter().for_each(|tree| self.add_imports(tree, path.clone(), is_public));
            }
            UseTree::Glob(_) => return self.globs.push((path, is_public)),
            UseTree::Name(one) => (&one.ident, None),
            UseTree::Rename(one) => (&one.ident, Some(one.rename.to_string())),
        };
        path.extend((last != "self").then(|| last.to_string()));
        let name = name.or_else(|| path.last().cloned()).unwrap_or_default();
        self.bindings.push(Binding { name, is_public, source: Source::Import(path) });
    }
}

impl Workspace {
    pub(crate) fn load(root: &Path) -> Result<Workspace, String> {
        let (top, mut workspace) = (manifest(root)?, Workspace::default());
        let members = top.get("workspace").and_then(|table| table.get("members")?.as_array());
        for member in members.ok_or("the checkout's Cargo.toml lists no members")? {
            let folder = root.join(member.as_str().unwrap_or_default());
            let (own, source) = (manifest(&folder)?, folder.join("src"));
            let name = own.get("package").and_then(|package| package.get("name")?.as_str());
            if let Some(name) = name.filter(|_| source.join("lib.rs").exists()) {
                let module = workspace.add(parse(&source.join("lib.rs"))?, None, (&source, &source))?;
                workspace.roots.insert(name.replace('-', "_"), module);
            }
        }
        Ok(workspace)
    }

    /// Adds a module and those below it. Their files are in `children`, unless a `path` attribute leads away from `beside`.
    fn add(
        &mut self,
        items: Vec<Item>,
        parent: Option<usize>,
        (beside, children): (&Path, &Path),
    ) -> Result<usize, String> {
        let id = self.modules.len();
        self.modules.push(Module::default());
        let mut module = Module { parent, ..Module::default() };
        for item in items {
            match item {
                Item::Use(import) if !is_for_tests(&import.attrs) => {
                    module.add_imports(&import.tree, Vec::new(), is_public(&import.vis));
                }
                Item::Mod(child) if !is_for_tests(&child.attrs) => {
                    let (name, is_public) = (child.ident.to_string(), is_public(&child.vis));
                    let source =
                        Source::Own(Target::Module(self.add_child(child, id, (beside, children))?));
                    module.bindings.push(Binding { name, is_public, source });
                }
                item => {
                    if let Some((name, is_public, _)) = heading(&item).filter(|(.., own)| !is_for_tests(own))
                    {
                        let source = Source::Own(Target::Item(id, module.items.len()));
                        module.bindings.push(Binding { name, is_public, source });
                    }
                    module.items.push(item);
                }
            }
        }
        self.modules[id] = module;
        Ok(id)
    }

    fn add_child(
        &mut self,
        child: syn::ItemMod,
        parent: usize,
        (beside, children): (&Path, &Path),
    ) -> Result<usize, String> {
        let folder = children.join(child.ident.to_string());
        if let Some((_, items)) = child.content {
            return self.add(items, Some(parent), (&folder, &folder));
        }
        let given = child.attrs.iter().filter(|one| one.path().is_ident("path")).find_map(|one| {
            syn::parse2::<syn::LitStr>(one.meta.require_name_value().ok()?.value.to_token_stream()).ok()
        });
        let plain = folder.with_extension("rs");
        if given.is_none() && plain.exists() {
            return self.add(parse(&plain)?, Some(parent), (children, &folder));
        }
        let file = given.map_or_else(|| folder.join("mod.rs"), |path| beside.join(path.value()));
        let own = file.with_file_name("");
        self.add(parse(&file)?, Some(parent), (&own, &own))
    }

    pub(crate) fn crate_of(&self, module: usize) -> &str {
        let root = std::iter::successors(Some(module), |one| self.modules[*one].parent).last();
        self.roots.iter().find(|(_, own)| Some(**own) == root).map_or("", |(name, _)| name)
    }

    pub(crate) fn item(&self, target: &Target) -> Option<&Item> {
        let Target::Item(module, position) = target else { return None };
        Some(&self.modules[*module].items[*position])
    }

    /// Returns what a path means in a module. A type, a function and a module may share a name.
    pub(crate) fn resolve(&self, module: usize, path: &[String]) -> Vec<Target> {
        let mut found = vec![Target::Module(module)];
        for (position, name) in path.iter().enumerate() {
            let Some(Target::Module(at)) = found.into_iter().find(|one| matches!(one, Target::Module(_)))
            else {
                return Vec::new();
            };
            let ancestors = || std::iter::successors(Some(at), |one| self.modules[*one].parent);
            found = match (name.as_str(), self.roots.get(name)) {
                ("self", _) => vec![Target::Module(at)],
                ("super", _) => ancestors().nth(1).map(Target::Module).into_iter().collect(),
                ("crate", _) => ancestors().last().map(Target::Module).into_iter().collect(),
                (_, Some(root)) if position == 0 => vec![Target::Module(*root)],
                _ => self.look_up(at, name, false),
            };
        }
        found
    }

    fn look_up(&self, module: usize, name: &str, must_be_public: bool) -> Vec<Target> {
        let key = (module, name.to_owned(), must_be_public);
        if let Some(known) = self.found.borrow().get(&key) {
            return known.clone();
        }
        let (mut found, mut imports) = (Vec::new(), Vec::new());
        let bindings = self.modules[module].bindings.iter();
        for binding in bindings.filter(|one| one.name == name && (one.is_public || !must_be_public)) {
            match &binding.source {
                Source::Own(target) => found.push(target.clone()),
                Source::Import(path) => imports.push(path),
            }
        }
        // An import that leads back here, as `use walk::walk` and cycles of globs do, sees only the module's own items.
        self.found.borrow_mut().insert(key.clone(), found.clone());
        for path in imports {
            match self.resolve(module, path) {
                none if none.is_empty() => found.extend(path.last().cloned().map(Target::Unknown)),
                targets => found.extend(targets),
            }
        }
        if found.is_empty() {
            let sources = self.glob_sources(module, must_be_public);
            found.extend(sources.into_iter().flat_map(|source| self.look_up(source, name, must_be_public)));
        }
        found.sort();
        found.dedup();
        self.found.borrow_mut().insert(key, found.clone());
        found
    }

    /// Returns the modules from which a module imports everything.
    fn glob_sources(&self, module: usize, must_be_public: bool) -> Vec<usize> {
        let globs = self.modules[module].globs.iter().filter(|(_, is_public)| *is_public || !must_be_public);
        let targets = globs.flat_map(|(path, _)| self.resolve(module, path));
        targets
            .filter_map(|target| if let Target::Module(source) = target { Some(source) } else { None })
            .collect()
    }

    /// Returns the public names of a module with their targets.
    pub(crate) fn exports(&self, module: usize) -> Vec<(String, Target)> {
        let (mut names, mut visited, mut next) = (BTreeSet::new(), BTreeSet::new(), vec![module]);
        while let Some(source) = next.pop() {
            if visited.insert(source) {
                let public =
                    self.modules[source].bindings.iter().filter(|one| one.is_public && one.name != "_");
                names.extend(public.map(|binding| binding.name.as_str()));
                next.extend(self.glob_sources(source, true));
            }
        }
        let targets = |name: &str| -> Vec<(String, Target)> {
            self.look_up(module, name, true).into_iter().map(|target| (name.to_owned(), target)).collect()
        };
        names.into_iter().flat_map(targets).collect()
    }

    /// Follows type aliases that only give another name to a type of the workspace.
    pub(crate) fn without_alias(&self, target: Target) -> Target {
        let (Target::Item(module, _), Some(Item::Type(alias))) = (&target, self.item(&target)) else {
            return target;
        };
        let syn::Type::Path(aliased) = &*alias.ty else { return target };
        let arguments = aliased.path.segments.last().map(|last| last.arguments.to_token_stream().to_string());
        if arguments != Some(alias.generics.split_for_impl().1.to_token_stream().to_string()) {
            return target;
        }
        match self.type_named(*module, &aliased.path) {
            Some(found) => found,
            None => target,
        }
    }

    /// Returns the type of the workspace that a path names.
    pub(crate) fn type_named(&self, module: usize, path: &syn::Path) -> Option<Target> {
        let is_type = |target: &Target| {
            matches!(
                self.item(target),
                Some(Item::Struct(_) | Item::Enum(_) | Item::Union(_) | Item::Type(_))
            )
        };
        self.resolve(module, &segments(path)).into_iter().find(is_type).map(|found| self.without_alias(found))
    }
}
