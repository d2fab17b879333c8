//! The files of the page, which are part of this program.

use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderName, StatusCode};
use axum::response::{IntoResponse, Response};

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("../../console/", $name)))),*] };
}

const FILES: &[(&str, &str)] = files! {
    "autoscaling-decisions.js"
    "autoscaling-view.js"
    "chart.js"
    "contracts-view.js"
    "details.js"
    "format.js"
    "health.js"
    "icon.svg"
    "index.html"
    "main.js"
    "objects-view.js"
    "parts.js"
    "route.js"
    "shell.js"
    "store.js"
    "style.css"
    "topology-drawing.js"
    "topology-graph.js"
    "topology-keyboard.js"
    "topology-layout.js"
    "topology-view.js"
    "vendor/preact.LICENSE"
    "vendor/preact.mjs"
};

/// Returns a file of the page.
pub fn file(name: &str) -> Response {
    match FILES.iter().find(|(file, _)| *file == name) {
        Some((_, text)) => (content_type(name), *text).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

fn content_type(name: &str) -> [(HeaderName, &'static str); 1] {
    let (_, extension) = name.rsplit_once('.').unwrap_or_default();
    let content_type = match extension {
        "html" => "text/html; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        "js" | "mjs" => "text/javascript; charset=utf-8",
        _ => "text/plain; charset=utf-8",
    };
    [(CONTENT_TYPE, content_type)]
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::Path;

    use super::*;

    #[test]
    fn every_file_of_the_page_is_served() {
        let names = |folder: &str| {
            let entries = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("console").join(folder)).unwrap();
            entries.map(move |entry| format!("{folder}{}", entry.unwrap().file_name().into_string().unwrap())).collect::<Vec<_>>()
        };
        let on_disk = names("").into_iter().filter(|name| name != "vendor").chain(names("vendor/"));
        let on_disk: BTreeSet<String> = on_disk.filter(|name| !name.ends_with(".d.ts") && !name.ends_with(".d.mts")).collect();
        assert_eq!(FILES.iter().map(|(name, _)| (*name).to_owned()).collect::<BTreeSet<_>>(), on_disk);
    }
}
