//! The results, as Markdown.

use anyhow::Result;

use super::servers::BootServerKind;
use super::{BootBenchFlags, BootBenchPart, BootWorkload, Cell, media};
use crate::table::{median, ratios, table};

const MEBIBYTE: f64 = 1_048_576.0;

/// All tables.
pub fn all(flags: &BootBenchFlags, cells: &[Cell]) -> Result<String> {
    let cores = std::thread::available_parallelism()?;
    let names: Vec<&str> = flags.servers.iter().map(|kind| kind.name()).collect();
    let mut text = format!(
        "{}, in turns, each on a host of its own behind one switch; {cores} cores for all servers and \
         clients; files from page cache; {} rounds, {} s a figure. Of Muster one of three nodes is \
         asked, which does not lead. Medians; ratios are of rates, Muster's by the other's, round by \
         round; \"clients\" is the share of one core that they used.\n",
        names.join(", "),
        flags.rounds,
        flags.seconds
    );
    for part in &flags.parts {
        text.push('\n');
        text += &match part {
            BootBenchPart::Http => transfers(
                &format!("An artifact of {} MiB by HTTP", flags.mebibytes),
                flags,
                cells,
                |work| matches!(work, BootWorkload::Http { .. }),
            ),
            BootBenchPart::Tftp => transfers(
                &format!(
                    "An artifact of {} KiB by TFTP, blocks of {} octets",
                    flags.mebibytes * 64,
                    flags.block
                ),
                flags,
                cells,
                |work| matches!(work, BootWorkload::Tftp { .. }),
            ),
            BootBenchPart::Media => out_of_an_iso(flags, cells),
            BootBenchPart::Rendered => rendered(flags, cells),
        };
    }
    Ok(text)
}

/// One measurement as a line of progress.
pub fn line(cell: &Cell) -> String {
    let rate = match cell.work {
        BootWorkload::Http { .. }
        | BootWorkload::Image { .. }
        | BootWorkload::Packages { .. }
        | BootWorkload::Tftp { .. } => {
            format!("{:.1} MiB/s", cell.rate / MEBIBYTE)
        }
        BootWorkload::Scripts { .. }
        | BootWorkload::Files { .. }
        | BootWorkload::Installs { .. } => {
            let latency = &cell.latency;
            format!(
                "{:.0}/s, p50 {:.1} ms, p99 {:.1} ms",
                cell.rate, latency.p50_ms, latency.p99_ms
            )
        }
    };
    format!(
        "{}, {:?}: {rate}, {} repeats, clients {:.2}",
        cell.kind.name(),
        cell.work,
        cell.repeats,
        cell.clients_busy
    )
}

fn transfers(
    title: &str,
    flags: &BootBenchFlags,
    cells: &[Cell],
    chosen: impl Fn(BootWorkload) -> bool,
) -> String {
    let mut rows = Vec::new();
    for work in flags.works().into_iter().filter(|work| chosen(*work)) {
        let rates = |kind| of(cells, kind, work).map(|cell| cell.rate);
        for &kind in flags.servers.iter().filter(|kind| work.suits(**kind)) {
            let repeats: u64 = of(cells, kind, work).map(|cell| cell.repeats).sum();
            rows.push(format!(
                "{} | {} | {:.1} | {repeats} | {:.2} | {}",
                who(work),
                kind.name(),
                median(rates(kind)) / MEBIBYTE,
                median(of(cells, kind, work).map(|cell| cell.clients_busy)),
                ratios(
                    rates(BootServerKind::Muster),
                    rates(kind).filter(|_| kind != BootServerKind::Muster)
                ),
            ));
        }
    }
    table(
        title,
        "who fetches | from | MiB/s | repeats | clients | Muster's ratio | rounds",
        rows,
    )
}

fn out_of_an_iso(flags: &BootBenchFlags, cells: &[Cell]) -> String {
    let how = "out of an ISO (nginx: unpacked), on kept connections";
    let image = format!("A file of {} MiB {how}", flags.mebibytes);
    let packages = format!("{} packages of {} {how}", flags.packages, media::SIZES);
    let image = transfers(&image, flags, cells, |work| {
        matches!(work, BootWorkload::Image { .. })
    });
    let packages = transfers(&packages, flags, cells, |work| {
        matches!(work, BootWorkload::Packages { .. })
    });
    format!("{image}\n{packages}")
}

fn rendered(flags: &BootBenchFlags, cells: &[Cell]) -> String {
    let clients = flags.booting;
    let works = [
        (
            "scripts of a Debian install",
            BootWorkload::Installs { clients },
        ),
        ("small scripts", BootWorkload::Scripts { clients }),
        ("rendered files", BootWorkload::Files { clients }),
    ];
    let mut rows = Vec::new();
    for (what, work) in works {
        let rates = |kind| of(cells, kind, work).map(|cell| cell.rate);
        for kind in flags
            .contenders()
            .into_iter()
            .filter(|kind| work.suits(*kind))
        {
            let p99_ms = || of(cells, kind, work).map(|cell| cell.latency.p99_ms);
            let rounds: Vec<String> = p99_ms().map(|millis| format!("{millis:.1}")).collect();
            rows.push(format!(
                "{what} | {} | {:.0} | {:.1} | {:.1} | {} | {}",
                kind.name(),
                median(rates(kind)),
                median(of(cells, kind, work).map(|cell| cell.latency.p50_ms)),
                median(p99_ms()),
                rounds.join(" "),
                ratios(
                    rates(BootServerKind::Muster),
                    rates(kind).filter(|_| kind != BootServerKind::Muster)
                ),
            ));
        }
    }
    table(
        &format!("Scripts and rendered files, {clients} at a time, a connection for each"),
        "what | from | /s | p50 ms | p99 ms | p99 ms, round by round | Muster's ratio | rounds",
        rows,
    )
}

fn who(work: BootWorkload) -> String {
    let plural = |clients| if clients == 1 { "client" } else { "clients" };
    match work {
        BootWorkload::Tftp { clients, window } => {
            format!("{clients} {}, window {window}", plural(clients))
        }
        BootWorkload::Http { clients }
        | BootWorkload::Image { clients }
        | BootWorkload::Packages { clients }
        | BootWorkload::Scripts { clients }
        | BootWorkload::Files { clients }
        | BootWorkload::Installs { clients } => {
            format!("{clients} {}", plural(clients))
        }
    }
}

fn of(cells: &[Cell], kind: BootServerKind, work: BootWorkload) -> impl Iterator<Item = &Cell> {
    let same = move |cell: &&Cell| cell.kind == kind && cell.work == work;
    cells.iter().filter(same)
}
