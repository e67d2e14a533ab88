//! The modules of a crate do not depend on each other in a circle. So each can be read and changed with the
//! modules that it uses, and without the others.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use syn::visit::{self, Visit};
use syn::{Attribute, Item, ItemMod, ItemUse, UseTree};

/// The crates, and folders in them, whose modules form no circle.
const ROOTS: &[&str] = &[
    "storage/src",
    "raft/src",
    "api/site/src",
    "api/bmc/service/src",
    "api/src",
    "api/src/rest",
    "api/types/src",
    "api/render/src",
    "node/src",
    "node/cli/src",
    "node/terraform/src",
];

/// The names that a file takes from the root.
struct Uses {
    /// The path of the root, such as `crate::rest`.
    root: Vec<String>,
    /// How many modules the file is below the root.
    depth: usize,
    names: BTreeSet<String>,
}

impl Uses {
    /// Notes the first name below the root, if the path leads there.
    fn note(&mut self, path: &[String]) {
        let up = path.iter().take_while(|part| *part == "super").count();
        let name = match path.first().map(String::as_str) {
            Some("crate") if path.starts_with(&self.root) => path.get(self.root.len()),
            Some("super") if up == self.depth => path.get(up),
            _ => None,
        };
        self.names.extend(name.cloned());
    }

    fn note_tree(&mut self, tree: &UseTree, path: &mut Vec<String>) {
        match tree {
            UseTree::Path(inner) => {
                path.push(inner.ident.to_string());
                self.note_tree(&inner.tree, path);
                path.pop();
            }
            UseTree::Group(group) => {
                for tree in &group.items {
                    self.note_tree(tree, path);
                }
            }
            UseTree::Name(syn::UseName { ident })
            | UseTree::Rename(syn::UseRename { ident, .. }) => {
                path.push(ident.to_string());
                self.note(path);
                path.pop();
            }
            UseTree::Glob(_) => self.note(path),
        }
    }
}

impl<'ast> Visit<'ast> for Uses {
    fn visit_item_use(&mut self, item: &'ast ItemUse) {
        self.note_tree(&item.tree, &mut Vec::new());
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let parts = path.segments.iter().map(|part| part.ident.to_string());
        self.note(&parts.collect::<Vec<_>>());
        visit::visit_path(self, path);
    }

    fn visit_item_mod(&mut self, module: &'ast ItemMod) {
        if module.content.is_some() && !is_for_tests(&module.attrs) {
            self.depth += 1;
            visit::visit_item_mod(self, module);
            self.depth -= 1;
        }
    }
}

fn is_for_tests(attributes: &[Attribute]) -> bool {
    let for_tests: [Attribute; 2] = [
        syn::parse_quote!(#[cfg(test)]),
        syn::parse_quote!(#[cfg(feature = "test-support")]),
    ];
    attributes
        .iter()
        .any(|attribute| for_tests.contains(attribute))
}

fn parse(file: &Path) -> syn::File {
    let text =
        std::fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    syn::parse_file(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}

/// The files of a module and of those inside it, without tests: each with its depth.
fn files(dir: &Path, module: &str, depth: usize) -> Vec<(PathBuf, usize)> {
    let inside = dir.join(module);
    let own = [dir.join(format!("{module}.rs")), inside.join("mod.rs")];
    let own = own.into_iter().find(|file| file.exists());
    let own = own.unwrap_or_else(|| panic!("the file of module {module}"));
    let inner = parse(&own).items.into_iter().filter_map(|item| match item {
        Item::Mod(inner) if inner.content.is_none() && !is_for_tests(&inner.attrs) => {
            Some(inner.ident.to_string())
        }
        _ => None,
    });
    let inner = inner.flat_map(|inner| files(&inside, &inner, depth + 1));
    inner.chain([(own.clone(), depth)]).collect()
}

/// What each module of a root uses.
fn modules(source: &Path) -> BTreeMap<String, BTreeSet<String>> {
    let mut own = vec!["crate".to_owned()];
    let root = if source.ends_with("src") {
        parse(&source.join("lib.rs"))
    } else {
        own.extend(source.file_name().map(|name| name.display().to_string()));
        parse(&source.join("mod.rs"))
    };
    let mut modules = BTreeSet::new();
    let mut shown = BTreeMap::new();
    for item in &root.items {
        match item {
            Item::Mod(module) if !is_for_tests(&module.attrs) => {
                modules.insert(module.ident.to_string());
            }
            // What the root shows of a module stands for the module.
            Item::Use(ItemUse {
                tree: UseTree::Path(path),
                ..
            }) => {
                let mut names = Uses {
                    root: own.clone(),
                    depth: 0,
                    names: BTreeSet::new(),
                };
                names.note_tree(&path.tree, &mut own.clone());
                shown.extend(
                    names
                        .names
                        .into_iter()
                        .map(|name| (name, path.ident.to_string())),
                );
            }
            _ => {}
        }
    }
    let uses = |module: &String| {
        let mut found = BTreeSet::new();
        for (file, depth) in files(source, module, 1) {
            let mut uses = Uses {
                root: own.clone(),
                depth,
                names: BTreeSet::new(),
            };
            uses.visit_file(&parse(&file));
            found.extend(uses.names);
        }
        let found = found.into_iter().map(|name| {
            // A module may have the name of something that the root takes from another crate.
            let module = shown.get(&name).filter(|it| modules.contains(*it));
            module.cloned().unwrap_or(name)
        });
        let others = found.filter(|name| name != module && modules.contains(name));
        (module.clone(), others.collect())
    };
    modules.iter().map(uses).collect()
}

/// Takes away modules that use none of the others, until all are gone or the rest forms circles.
fn in_circles(
    mut modules: BTreeMap<String, BTreeSet<String>>,
) -> BTreeMap<String, BTreeSet<String>> {
    loop {
        let left: BTreeSet<String> = modules.keys().cloned().collect();
        let used: BTreeSet<String> = modules.values().flatten().cloned().collect();
        let count = modules.len();
        modules.retain(|module, uses| {
            uses.retain(|name| left.contains(name));
            !uses.is_empty() && used.contains(module)
        });
        if modules.len() == count {
            return modules;
        }
    }
}

#[test]
fn modules_form_no_circle() {
    let project = Path::new("..");
    for source in ROOTS {
        let modules = modules(&project.join(source));
        assert!(
            modules.values().any(|uses| !uses.is_empty()),
            "{source} has modules that use others"
        );
        let circles = in_circles(modules);
        assert!(
            circles.is_empty(),
            "modules of {source} use each other in a circle; move what they share into a module that uses neither: \
             {circles:#?}"
        );
    }
}
