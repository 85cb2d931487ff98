//! Reads the sources of `models`, and finds the functions that belong to protocols.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use syn::visit::{self, Visit};

use crate::Result;

/// A function with one of these types in its signature is part of a step.
const STEP_TYPES: [&str; 4] = ["Context", "Connection", "Etcd", "Input"];
/// A function with one of these types in its signature belongs to a scenario or a property.
const TEST_TYPES: [&str; 6] = ["Scenario", "Property", "System", "Event", "Params", "Formatter"];

/// A file of the library `models`.
pub struct Source {
    /// The path, relative to `models`.
    pub path: PathBuf,
    pub text: String,
    syntax: syn::File,
}

impl Source {
    pub fn parse(path: PathBuf, text: String) -> Result<Source> {
        let syntax = syn::parse_file(&text).map_err(|error| {
            format!("{}:{}: {error}", path.display(), error.span().start().line)
        })?;
        Ok(Source { path, text, syntax })
    }

    /// The name of the file's module.
    fn module(&self) -> String {
        self.module_path().file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// The name of the top-level module that contains the file, such as `memory`.
    fn folder(&self) -> String {
        let path = self.module_path();
        path.iter().next().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// The path of the file's module, such as `memory/pram`, or `memory` for `memory/mod.rs`.
    fn module_path(&self) -> PathBuf {
        match self.path.parent() {
            Some(folder) if self.path.ends_with("mod.rs") => folder.to_owned(),
            _ => self.path.with_extension(""),
        }
    }
}

/// Reads all files of the library, in the order of their paths.
pub fn read(models: &Path) -> Result<Vec<Source>> {
    let mut sources = Vec::new();
    let mut folders = vec![models.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder)? {
            let path = entry?.path();
            let relative = path.strip_prefix(models)?.to_owned();
            if ["examples", "tests", "main.rs"].iter().any(|other| relative == Path::new(other)) {
                continue;
            }
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                sources.push(Source::parse(relative, std::fs::read_to_string(&path)?)?);
            }
        }
    }
    sources.sort_by(|left, right| left.path.cmp(&right.path));
    Ok(sources)
}

/// A function or a method.
pub struct Function<'a> {
    /// The index of its file among the sources.
    pub source: usize,
    pub name: String,
    pub signature: &'a syn::Signature,
    pub body: &'a syn::Block,
    /// The names in the type that it is a method of.
    owner: BTreeSet<String>,
}

impl Function<'_> {
    fn has_type(&self, types: &[&str]) -> bool {
        let mut names = Names::default();
        names.visit_signature(self.signature);
        types.iter().any(|name| names.paths.contains(*name))
    }

    /// Whether some code that uses these names may call this.
    fn is_among(&self, names: &Names) -> bool {
        names.paths.contains(&self.name)
            || self.signature.receiver().is_some() && names.methods.contains(&self.name)
    }

    /// Whether this is part of a step, or of a recipe, which is asynchronous.
    fn is_step(&self) -> bool {
        self.has_type(&STEP_TYPES) || self.signature.asyncness.is_some()
    }

    /// Whether this is a scenario, a workload or a property, shows a value, or is evaluated at
    /// compile time.
    fn is_exempt(&self) -> bool {
        let is_workload = self.has_type(&["Client"]) && !self.is_step();
        let only_shows = self.has_type(&["Shown"]);
        is_workload
            || only_shows
            || self.has_type(&TEST_TYPES)
            || self.signature.constness.is_some()
    }
}

/// The functions of steps and all that they call, in the order of the text.
///
/// Calls are resolved by name, among the modules and types that the caller's file names. A call
/// into another folder counts only if the file names that folder or its package, too. A function
/// that a property shares with a step is mutated for both.
pub fn protocol_functions(sources: &[Source]) -> Vec<Function<'_>> {
    let mut all = Functions::default();
    let mut named_in_file = Vec::new();
    for (index, source) in sources.iter().enumerate() {
        all.source = index;
        all.visit_file(&source.syntax);
        let mut names = Names::default();
        names.visit_file(&source.syntax);
        named_in_file.push(names.paths);
    }
    let candidates = all.found.into_iter().filter(|function| !function.is_exempt());
    let (mut open, mut rest): (Vec<_>, Vec<_>) = candidates.partition(Function::is_step);
    let mut chosen = Vec::new();
    while let Some(caller) = open.pop() {
        let mut called = Names::default();
        called.visit_block(caller.body);
        let (own, named) = (sources[caller.source].module_path(), &named_in_file[caller.source]);
        open.extend(rest.extract_if(.., |callee| {
            if !callee.is_among(&called) {
                return false;
            }
            let source = &sources[callee.source];
            let is_named = named.contains(&source.module()) || !named.is_disjoint(&callee.owner);
            let folder = source.folder();
            let is_in_reach = own.starts_with(&folder)
                || named.contains(&folder)
                || named.contains(&format!("models_{folder}"));
            own.starts_with(source.module_path()) || is_named && is_in_reach
        }));
        chosen.push(caller);
    }
    chosen.sort_by_key(|function| (function.source, function.signature.ident.span().start()));
    chosen
}

/// Collects functions. It skips tests and deprecated items.
#[derive(Default)]
struct Functions<'a> {
    source: usize,
    owner: BTreeSet<String>,
    found: Vec<Function<'a>>,
}

impl<'a> Functions<'a> {
    fn add(
        &mut self,
        attributes: &[syn::Attribute],
        signature: &'a syn::Signature,
        body: &'a syn::Block,
    ) {
        if !attributes.iter().any(|attribute| attribute.path().is_ident("deprecated")) {
            self.found.push(Function {
                source: self.source,
                name: signature.ident.to_string(),
                signature,
                body,
                owner: self.owner.clone(),
            });
        }
    }
}

impl<'a> Visit<'a> for Functions<'a> {
    fn visit_item_mod(&mut self, module: &'a syn::ItemMod) {
        if module.ident != "tests" {
            visit::visit_item_mod(self, module);
        }
    }

    fn visit_item_impl(&mut self, block: &'a syn::ItemImpl) {
        let mut names = Names::default();
        names.visit_type(&block.self_ty);
        self.owner = names.paths;
        visit::visit_item_impl(self, block);
        self.owner.clear();
    }

    fn visit_item_fn(&mut self, function: &'a syn::ItemFn) {
        self.add(&function.attrs, &function.sig, &function.block);
    }

    fn visit_impl_item_fn(&mut self, function: &'a syn::ImplItemFn) {
        self.add(&function.attrs, &function.sig, &function.block);
    }
}

/// The names that some code uses.
#[derive(Default)]
pub struct Names {
    /// The segments of paths and imports.
    pub paths: BTreeSet<String>,
    methods: BTreeSet<String>,
}

impl Visit<'_> for Names {
    fn visit_path_segment(&mut self, segment: &syn::PathSegment) {
        self.paths.insert(segment.ident.to_string());
        visit::visit_path_segment(self, segment);
    }

    /// The name of a macro is not that of a function.
    fn visit_macro(&mut self, _: &syn::Macro) {}

    fn visit_use_path(&mut self, import: &syn::UsePath) {
        self.paths.insert(import.ident.to_string());
        visit::visit_use_path(self, import);
    }

    fn visit_expr_method_call(&mut self, call: &syn::ExprMethodCall) {
        self.methods.insert(call.method.to_string());
        visit::visit_expr_method_call(self, call);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_and_their_callees_are_chosen_but_not_properties() {
        let lock = "use super::store::Store;
            fn step(ctx: &mut Context) { store.put(); helper(); }
            fn helper() {}
            fn unused() {}
            fn property(system: &System) { helper(); }
            fn workload(client: &Client) {}";
        let files = [
            ("a/lock.rs", lock),
            ("a/store.rs", "impl Store { fn put(&self) { self.grow() } fn grow(&self) {} }"),
            ("a/other.rs", "impl Other { fn put(&self) {} } fn helper() {}"),
            ("b/store.rs", "impl Store { fn put(&self) {} }"),
        ];
        let sources = files.map(|(path, text)| Source::parse(path.into(), text.into()).unwrap());
        let chosen = protocol_functions(&sources);
        let chosen = chosen.iter().map(|it| format!("{} {}", it.source, it.name));
        assert_eq!(Vec::from_iter(chosen), ["0 step", "0 helper", "1 put", "1 grow"]);
    }
}
