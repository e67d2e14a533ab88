//! Checks that each line of a preseed file is `OWNER QUESTION TYPE VALUE`, as Debian's installer reads it. It knows no
//! questions.

use super::AnswerFault;

/// The types of debconf's questions, and `seen`, which sets a flag.
const TYPES: &str = "boolean error multiselect note password seen select string text title";

pub fn check(text: &str) -> Vec<AnswerFault> {
    // The installer drops these lines first, also within a continued one.
    let is_dropped = |line: &str| line.starts_with('#') || line.trim().is_empty();
    let mut lines = text.lines().zip(1..).filter(|(line, _)| !is_dropped(line));
    let mut faults = Vec::new();
    while let Some((first, number)) = lines.next() {
        let mut whole = first.to_owned();
        while whole.ends_with('\\') {
            whole.pop();
            whole.push(' ');
            whole.extend(lines.next().map(|(line, _)| line));
        }
        faults.extend(check_line(number, whole.trim()));
    }
    faults
}

/// The installer stops at a line with too few words. It takes any type, so it ignores most lines of another language.
fn check_line(number: usize, line: &str) -> Option<AnswerFault> {
    let is_comment = line.starts_with('#');
    match line.split_whitespace().nth(2) {
        Some(name) if is_comment || TYPES.split(' ').any(|known| known == name) => None,
        Some(_) => Some(AnswerFault::doubt(
            number,
            "the third word is no type of debconf, such as `string`, so this may not be a preseed line",
        )),
        None if is_comment => Some(AnswerFault::fatal(
            number,
            "a comment in a preseed file cannot be indented",
        )),
        None => Some(AnswerFault::fatal(
            number,
            "this is not a preseed line, which has the form `OWNER QUESTION TYPE VALUE`",
        )),
    }
}
