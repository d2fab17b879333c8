//! Words that people write or wait for: annotations, labels, reasons, paths.
//!
//! Each has to stand as a text in today's product, below the folder that `words.yaml` names. So a word that was renamed is found, wherever it is
//! defined; that it still does the same is for the tests of what it does.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use regex::Regex;

use super::release::{all, repository};

/// Texts in the sources below a folder, without those of tests.
fn texts(folder: &Path, text: &Regex, found: &mut BTreeSet<String>) {
    for entry in fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display())) {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        if path.is_dir() {
            if name != "tests" && name != "target" {
                texts(&path, text, found);
            }
        } else if path.extension().is_some_and(|ending| ending == "rs") && !name.ends_with("tests") && name != "testing" {
            let source = fs::read_to_string(&path).unwrap();
            let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap();
            // Line by line, so that a quotation mark by itself spoils no more than its own.
            let lines = product.lines().filter(|line| !line.trim_start().starts_with("//"));
            found.extend(lines.flat_map(|line| text.captures_iter(line)).map(|text| text[1].to_owned()));
        }
    }
}

#[test]
fn every_word_is_known() {
    let text = Regex::new(r#""((?:[^"\\]|\\.)*)""#).unwrap();
    for release in all() {
        let mut breaks = Vec::new();
        for (folder, groups) in release.read("words.yaml").as_object().unwrap() {
            let mut known = BTreeSet::new();
            texts(&repository(folder), &text, &mut known);
            for (group, words) in groups.as_object().unwrap() {
                let words = words.as_array().unwrap().iter().map(|word| word.as_str().unwrap());
                breaks.extend(words.filter(|word| !known.contains(*word)).map(|word| format!("{group}: {word} is gone")));
            }
        }
        release.check_breaks(&breaks);
    }
}
