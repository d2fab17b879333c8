//! The table of `top`.

use super::rows::Row;
use crate::text::duration;

const HEADER: [&str; 10] = ["NAME", "READY", "UNACKED", "DELAYED", "DEAD", "IN/S", "OUT/S", "OLDEST", "CONSUMERS", "REPLICAS"];

pub fn render(namespace: &str, rows: &[Row], limit: usize) -> String {
    if rows.is_empty() {
        return format!("there is no Queue or Subscription in {namespace}; choose another namespace with -n");
    }
    let table: Vec<_> = [HEADER.map(str::to_owned)].into_iter().chain(rows.iter().take(limit).map(cells)).collect();
    let widths: Vec<_> =
        (0..HEADER.len()).map(|column| table.iter().map(|row| row[column].len()).max().unwrap_or_default()).collect();
    let pad = |(column, cell): (usize, &String)| match widths[column] {
        width if column == 0 => format!("{cell:<width$}"),
        width => format!("{cell:>width$}"),
    };
    let mut lines: Vec<String> = table.iter().map(|row| row.iter().enumerate().map(pad).collect::<Vec<_>>().join("  ")).collect();
    if rows.len() > limit {
        lines.push(format!("and {} more; see --limit", rows.len() - limit));
    }
    lines.join("\n")
}

fn cells(row: &Row) -> [String; 10] {
    let count = |count: Option<u64>| count.map(|count| count.to_string());
    let rate = |rate: Option<f64>| rate.map(|rate| format!("{rate:.1}"));
    let cells = [
        Some(row.name.clone()),
        count(row.ready),
        count(row.unacknowledged),
        count(row.delayed),
        count(row.dead_letters),
        rate(row.arrived_per_second),
        rate(row.settled_per_second),
        row.oldest_seconds.map(duration),
        count(row.consumers),
        row.desired_replicas.map(|replicas| replicas.to_string()),
    ];
    cells.map(|cell| cell.unwrap_or_else(|| "-".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_is_a_dash_and_the_rest_is_counted() {
        let orders = Row { name: "orders".into(), ready: Some(7), oldest_seconds: Some(600), ..Row::default() };
        let lines = [
            "NAME    READY  UNACKED  DELAYED  DEAD  IN/S  OUT/S  OLDEST  CONSUMERS  REPLICAS",
            "orders      7        -        -     -     -      -  10 min          -         -",
            "and 1 more; see --limit",
        ];
        assert_eq!(render("shop", &[orders, Row::default()], 1), lines.join("\n"));
    }
}
