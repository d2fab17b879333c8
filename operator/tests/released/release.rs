//! The versions that were released, and the verdict on today's.

use std::fs;
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde_json::Value;

/// One released version.
pub struct Release {
    /// Its name, which is that of its folder.
    pub name: String,
    folder: PathBuf,
}

/// A file or folder of the repository.
pub fn repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// Every released version. Fails if there is none: a check of nothing would pass.
pub fn all() -> Vec<Release> {
    let entries = fs::read_dir(repository("e2e/released")).unwrap().map(|entry| entry.unwrap().path());
    let mut folders: Vec<PathBuf> = entries.filter(|path| path.is_dir()).collect();
    folders.sort();
    assert!(!folders.is_empty(), "e2e/released has no release");
    let release = |folder: PathBuf| Release { name: folder.file_name().unwrap().to_string_lossy().into_owned(), folder };
    folders.into_iter().map(release).collect()
}

/// Reads a YAML or JSON file.
pub fn read<T: DeserializeOwned>(path: &Path) -> T {
    let text = fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    serde_yaml::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

impl Release {
    /// The path of one of its files.
    pub fn path(&self, file: &str) -> PathBuf {
        self.folder.join(file)
    }

    /// One of its files.
    pub fn read(&self, file: &str) -> Value {
        read(&self.path(file))
    }

    /// Fails if something breaks that `breaks.yaml` does not announce.
    pub fn check_breaks(&self, breaks: &[String]) {
        let announced = self.read("breaks.yaml");
        let announced: Vec<&str> = announced.as_array().unwrap().iter().map(announcement).collect();
        let left: Vec<&str> =
            breaks.iter().map(String::as_str).filter(|found| !announced.iter().any(|known| found.starts_with(known))).collect();
        let Self { name, .. } = self;
        assert!(
            left.is_empty(),
            "this breaks whoever upgrades from {name}:\n\n  {}\n\nKeep what was, beside what is new. If the break is meant, add the line and its \
             reason to e2e/released/{name}/breaks.yaml, and announce it in CHANGELOG.md; see docs/compatibility.md.\n",
            left.join("\n  ")
        );
    }
}

/// The beginning of the line that an entry allows. Without a reason it allows nothing.
fn announcement(entry: &Value) -> &str {
    let text = |key: &str| entry[key].as_str().filter(|text| !text.trim().is_empty());
    assert!(text("why").is_some(), "breaks.yaml: {entry} does not say why");
    text("what").unwrap_or_else(|| panic!("breaks.yaml: {entry} does not say what"))
}
