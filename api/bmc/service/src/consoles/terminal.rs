//! Turns the output of a serial port into a screen and a plain log. Tokens are masked before either gets them.

use std::num::NonZeroU16;

use muster_types::bearer::PREFIXES;
use muster_types::consoles::ScreenSpan;
use serde::{Deserialize, Serialize};

/// The text mode of a PC.
const ROWS: u16 = 25;
const COLUMNS: u16 = 80;

/// The most bytes of a log. Beyond that, its oldest eighth is dropped.
const LOG_MAX: usize = 128 << 10;

/// The last letters of the control sequences that move the cursor, erase, scroll and colour. All others are dropped.
const DRAWING: &str = "@ABCDEFGHJKLMPSTXdfmr";

/// The control code CAN, which ends any control sequence.
const CANCEL: u8 = 0x18;

/// Longer than any prefix of a token.
const RECENT_MAX: usize = 16;

/// What a machine has printed.
pub struct Terminal {
    parser: vte::Parser,
    display: Display,
}

/// A terminal as it is sent to another node.
#[derive(Default, Serialize, Deserialize)]
pub struct TerminalCopy {
    log: String,
    /// The control sequences that draw the screen.
    screen: String,
}

struct Display {
    emulator: vt100::Parser,
    log: String,
    mask: TokenMask,
}

/// Masks the word after the prefix of a token. It holds nothing back, so typing echoes at once. It does not see line
/// breaks and cursor movements, because firmware puts them into long words.
#[derive(Default)]
struct TokenMask {
    recent: String,
    is_in_token: bool,
}

impl TokenMask {
    fn shown(&mut self, character: char) -> char {
        if self.is_in_token && (character.is_ascii_alphanumeric() || "_-".contains(character)) {
            return '*';
        }
        self.recent.push(character);
        while self.recent.len() > RECENT_MAX {
            self.recent.remove(0);
        }
        self.is_in_token = PREFIXES
            .into_iter()
            .any(|prefix| self.recent.ends_with(prefix));
        character
    }
}

impl Terminal {
    pub fn new(copy: TerminalCopy) -> Self {
        let [rows, columns] =
            [ROWS, COLUMNS].map(|size| NonZeroU16::new(size).unwrap_or(NonZeroU16::MIN));
        let mut emulator = vt100::Parser::new(rows, columns, 0);
        emulator.process(copy.screen.as_bytes());
        Self {
            parser: vte::Parser::new(),
            display: Display {
                emulator,
                log: copy.log,
                mask: TokenMask::default(),
            },
        }
    }

    pub fn copy(&self) -> TerminalCopy {
        TerminalCopy {
            log: self.display.log.clone(),
            screen: self.display.emulator.screen().contents_formatted(),
        }
    }

    pub fn print(&mut self, output: &[u8]) {
        for &byte in output {
            // Noise can begin a sequence that never ends, and would hide all later output.
            if matches!(byte, b'\r' | b'\n') {
                self.parser.advance(&mut self.display, &[CANCEL]);
            }
            self.parser.advance(&mut self.display, &[byte]);
        }
        let log = &mut self.display.log;
        if log.len() > LOG_MAX {
            let mut starts = log.len() - LOG_MAX / 8 * 7..log.len();
            let start = starts.find(|start| log.is_char_boundary(*start));
            *log = log.split_off(start.unwrap_or(0));
        }
    }

    /// Adds a line of our own. A token that the line interrupts stays masked.
    pub fn note(&mut self, text: &str) {
        self.parser = vte::Parser::new();
        let mask = std::mem::take(&mut self.display.mask);
        self.print(format!("\r\n[muster: {text}]\r\n").as_bytes());
        self.display.mask = mask;
    }

    pub fn log(&self) -> &str {
        &self.display.log
    }

    pub fn screen(&self) -> Vec<Vec<ScreenSpan>> {
        (0..ROWS).map(|row| self.row(row)).collect()
    }

    fn row(&self, row: u16) -> Vec<ScreenSpan> {
        let screen = self.display.emulator.screen();
        let mut runs = Vec::<(ScreenSpan, String)>::new();
        for column in 0..COLUMNS {
            let Some(cell) = screen
                .cell(row, column)
                .filter(|cell| !cell.is_wide_continuation())
            else {
                continue;
            };
            let style = ScreenSpan {
                text: String::new(),
                foreground: ansi_colour(cell.fgcolor()),
                background: ansi_colour(cell.bgcolor()),
                bold: cell.bold(),
                inverse: cell.inverse(),
                cursor: screen.cursor_position() == (row, column),
            };
            let text = if cell.has_contents() {
                cell.contents()
            } else {
                " "
            };
            match runs.last_mut() {
                Some((last, run)) if *last == style => run.push_str(text),
                _ => runs.push((style, text.to_owned())),
            }
        }
        runs.into_iter()
            .map(|(style, text)| ScreenSpan { text, ..style })
            .collect()
    }
}

fn ansi_colour(colour: vt100::Color) -> Option<u8> {
    match colour {
        vt100::Color::Idx(index @ 0..16) => Some(index),
        _ => None,
    }
}

impl Display {
    fn end_line(&mut self) {
        if !self.log.is_empty() && !self.log.ends_with('\n') {
            self.log.push('\n');
        }
    }
}

impl vte::Perform for Display {
    fn print(&mut self, character: char) {
        let shown = match character {
            _ if character.is_control() => return,
            // Changes of direction, and bytes that are not UTF-8, such as the frames of a BIOS.
            '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{fffd}' => '?',
            _ => self.mask.shown(character),
        };
        self.log.push(shown);
        self.emulator
            .process(shown.encode_utf8(&mut [0; 4]).as_bytes());
    }

    fn execute(&mut self, byte: u8) {
        match byte {
            b'\r' | b'\n' => self.end_line(),
            b'\t' => self.log.push('\t'),
            b'\x08' => {}
            _ => return,
        }
        self.emulator.process(&[byte]);
    }

    fn csi_dispatch(
        &mut self,
        params: &vte::Params,
        intermediates: &[u8],
        ignore: bool,
        action: char,
    ) {
        if ignore || !intermediates.is_empty() || !DRAWING.contains(action) {
            return;
        }
        let numbers = Vec::from_iter(params.iter().flatten().map(u16::to_string)).join(";");
        let action = if action == 'f' { 'H' } else { action };
        let (row, _) = self.emulator.screen().cursor_position();
        self.emulator
            .process(format!("\x1b[{numbers}{action}").as_bytes());
        if self.emulator.screen().cursor_position().0 != row {
            self.end_line();
        }
    }

    /// Saving and restoring the cursor, scrolling back, and the reset.
    fn esc_dispatch(&mut self, intermediates: &[u8], _ignore: bool, byte: u8) {
        if intermediates.is_empty() && b"78Mc".contains(&byte) {
            self.emulator.process(&[0x1b, byte]);
        }
    }
}

#[cfg(test)]
mod tests {
    use muster_types::consoles::SerialConsole;

    use super::*;

    #[test]
    fn readers_get_neither_tokens_nor_control_codes_however_packets_are_cut() {
        for (output, shown) in [
            ("token=mmt_1_ab quiet", "token=mmt_**** quiet"),
            ("mb\r\nt_a\x1b[3;1Hb c", "mb\nt_*\n* c"),
            ("a\x1b]52;c;eA==\x07b\x1b[6n\x1bP$q\x1b\\c", "abc"),
            ("\x1b[31mgrün\x05\u{202e}\x1b[65535b", "grün?"),
        ] {
            let mut terminal = Terminal::new(TerminalCopy::default());
            output.bytes().for_each(|byte| terminal.print(&[byte]));
            let copied = Terminal::new(terminal.copy());
            let console = SerialConsole {
                screen: copied.screen(),
                ..SerialConsole::default()
            };
            assert_eq!(copied.log(), shown, "{output:?}");
            assert_eq!(console.screen_text(), shown, "{output:?}");
        }
    }

    #[test]
    fn an_unfinished_sequence_hides_only_the_rest_of_its_line() {
        for start in ["]0;", "Pq", "X", "^", "_"] {
            let mut terminal = Terminal::new(TerminalCopy::default());
            terminal.print(format!("a\x1b{start}noise\r\nKernel panic").as_bytes());
            assert_eq!(terminal.log(), "a\nKernel panic", "{start}");
        }
    }

    #[test]
    fn a_long_log_keeps_its_end() {
        let mut terminal = Terminal::new(TerminalCopy::default());
        terminal.print(("€".repeat(LOG_MAX / 2) + "end").as_bytes());
        assert!(terminal.log().len() <= LOG_MAX && terminal.log().ends_with("€end"));
    }
}
