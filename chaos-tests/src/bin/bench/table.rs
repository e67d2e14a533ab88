//! Markdown tables, and the figures in them.

/// A table with a title. `columns` and rows are cells with ` | ` between them.
pub fn table(title: &str, columns: &str, rows: impl IntoIterator<Item = String>) -> String {
    let rule = "|---".repeat(columns.split('|').count());
    let rows: String = rows.into_iter().map(|row| format!("| {row} |\n")).collect();
    format!("### {title}\n\n| {columns} |\n{rule}|\n{rows}")
}

/// The median; NaN if there are no figures.
pub fn median(figures: impl IntoIterator<Item = f64>) -> f64 {
    let mut sorted = Vec::from_iter(figures);
    sorted.sort_by(f64::total_cmp);
    match sorted.len() {
        0 => f64::NAN,
        count => (sorted[(count - 1) / 2] + sorted[count / 2]) / 2.0,
    }
}

/// Two cells: the median of the ratios of each round, and those ratios. Empty if either has no figures.
pub fn ratios(
    ours: impl IntoIterator<Item = f64>,
    theirs: impl IntoIterator<Item = f64>,
) -> String {
    let ratios: Vec<f64> = ours
        .into_iter()
        .zip(theirs)
        .map(|(our, their)| our / their)
        .collect();
    let rounds: Vec<String> = ratios.iter().map(|ratio| format!("{ratio:.2}")).collect();
    match rounds.is_empty() {
        true => " | ".to_owned(),
        false => format!("**{:.2}** | {}", median(ratios), rounds.join(" ")),
    }
}

/// Shows a figure as soon as it is measured. `round` counts from 0.
pub fn progress(round: usize, rounds: usize, figure: &str) {
    eprintln!("round {} of {rounds}: {figure}", round + 1);
}
