//! Plants one change after another in a small workspace.

use std::fs::{create_dir_all, write};

use tempfile::TempDir;

const RELEASED: &str = "
    mod inner {
        #[derive(Clone)]
        pub struct Config { pub size: u32 }
        #[non_exhaustive]
        pub struct Report { pub rows: u64 }
        pub struct Handle(u8);
        pub enum Kind { Plain, Sized(u32) }
        pub trait Store { fn read(&self) -> u8; fn flush(&self) {} }
        impl Config { pub const fn new(size: u32) -> Self { Config { size } } }
        impl From<Config> for Handle { fn from(_: Config) -> Handle { Handle(0) } }
        pub fn open(config: &Config) -> Handle { Handle(0) }
        pub fn hidden() {}
        impl From<Handle> for u8 { fn from(_: Handle) -> u8 { 0 } }
        impl Store for Vec<u8> { fn read(&self) -> u8 { 0 } }
        impl Iterator for Handle { type Item = u8; }
    }
    pub enum Failure { Io(#[from] std::io::Error), Closed }
    pub enum Code { First = 1 }
    pub struct Cell<T>(T);
    impl<T> Cell<T> { pub fn touch(&self) {} }
    #[macro_export] macro_rules! row { () => {} }
    pub use inner::{Config, Handle, Kind, Report, Store, open};
    pub mod limits { pub const ROWS_MAX: usize = 1; }
";

fn checkout(source: &str) -> TempDir {
    let root = TempDir::new().unwrap();
    create_dir_all(root.path().join("one/src")).unwrap();
    write(root.path().join("Cargo.toml"), "[workspace]\nmembers = ['one']").unwrap();
    write(root.path().join("one/Cargo.toml"), "[package]\nname = 'one'").unwrap();
    write(root.path().join("one/src/lib.rs"), source).unwrap();
    root
}

fn breaks(changed: &str) -> String {
    assert_ne!(changed, RELEASED);
    super::compare(checkout(RELEASED).path(), checkout(changed).path()).unwrap().1.join("\n")
}

#[test]
fn each_kind_of_break_is_found() {
    for (from, to, expected) in [
        ("Store, open}", "Store}", "one::open() is gone"),
        ("pub mod limits", "mod limits", "one::limits::ROWS_MAX is gone"),
        ("ROWS_MAX: usize", "ROWS_MAX: u64", "one::limits::ROWS_MAX was"),
        ("config: &Config", "config: Config", "one::open() was"),
        ("pub fn open", "pub async fn open", "one::open() was"),
        ("pub const fn new", "const fn new", "one::Config::new() is gone"),
        ("pub const fn new", "pub fn new", "one::Config::new() (in constants) is gone"),
        ("pub size: u32", "pub size: u64", "one::Config.size was"),
        ("pub size: u32", "pub size: u32, pub more: u8", "one::Config (all fields) was"),
        ("pub size: u32", "pub size: u32, secret: u8", "one::Config (all fields) is gone"),
        ("pub rows: u64", "", "one::Report.rows is gone"),
        ("#[derive(Clone)]", "", "one::Config implements Clone is gone"),
        ("From<Config>", "From<u8>", "one::Handle implements From < Config > is gone"),
        ("Plain,", "Plain, Packed,", "one::Kind (all variants) was"),
        ("Plain,", "", "one::Kind::Plain is gone"),
        ("Sized(u32)", "Sized(u64)", "one::Kind::Sized.0 was"),
        ("pub enum", "#[non_exhaustive] pub enum", "one::Kind (all variants) is gone"),
        ("fn flush(&self) {}", "fn flush(&self);", "one::Store now requires flush"),
        ("fn read(&self)", "fn read(&mut self)", "one::Store::read() was"),
        ("for u8", "for u16", "one::Handle is named by impl From < Handle > for u8 is gone"),
        ("for Vec<u8>", "for String", "one::Store is named by impl Store for Vec < u8 > is gone"),
        ("Item = u8", "Item = u16", "one::Handle implements Iterator with Item = u8 is gone"),
        ("#[from]", "", "one::Failure implements From < Error > is gone"),
        ("Closed", "Closed()", "one::Failure::Closed (all fields) was"),
        ("First = 1", "First = 2", "one::Code::First (number) was"),
        ("impl<T>", "impl<T: Copy>", "one::Cell::touch() (bounds) was"),
        ("struct Cell<T>", "struct Cell<'a, T>", "one::Cell was"),
        ("pub trait", "pub unsafe trait", "one::Store was"),
        ("pub fn open", "#[cfg(feature = \"more\")] pub fn open", "one::open (without a cfg) is gone"),
        ("#[macro_export]", "", "one::row! is gone"),
    ] {
        let found = breaks(&RELEASED.replace(from, to));
        assert!(found.contains(expected), "after replacing `{from}` by `{to}`: {found}");
    }
}

#[test]
fn additions_and_private_changes_are_no_breaks() {
    for (from, to) in [
        ("pub fn hidden() {}", ""),
        ("pub rows: u64", "pub rows: u64, pub pages: u64"),
        ("Handle(u8)", "Handle(u64, u8)"),
        ("config: &Config", "settings: &'static crate::inner::Config"),
        ("-> Self", "-> Config"),
        ("fn flush", "fn close(&self) {} fn flush"),
        ("inner::{Config, Handle, Kind, Report, Store, open}", "inner::*"),
        ("inner", "moved"),
    ] {
        assert_eq!(breaks(&RELEASED.replace(from, to)), "", "after replacing `{from}` by `{to}`");
    }
}

#[test]
fn a_renamed_type_needs_an_alias() {
    let renamed = RELEASED.replace("Config", "Settings");
    assert!(breaks(&renamed).contains("one::Config is gone"));
    for alias in ["pub type Config = Settings;", "pub use inner::Settings as Config;"] {
        assert_eq!(breaks(&format!("{renamed}{alias}")), "");
    }
}
