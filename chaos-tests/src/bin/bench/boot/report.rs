//! The results, as Markdown.

use anyhow::Result;

use super::servers::Kind;
use super::{Cell, Flags, Part, Work, media};
use crate::table::{median, ratios, table};

const MEBIBYTE: f64 = 1_048_576.0;

/// All tables.
pub fn all(flags: &Flags, cells: &[Cell]) -> Result<String> {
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
            Part::Http => transfers(
                &format!("An artifact of {} MiB by HTTP", flags.mebibytes),
                flags,
                cells,
                |work| matches!(work, Work::Http { .. }),
            ),
            Part::Tftp => transfers(
                &format!(
                    "An artifact of {} KiB by TFTP, blocks of {} octets",
                    flags.mebibytes * 64,
                    flags.block
                ),
                flags,
                cells,
                |work| matches!(work, Work::Tftp { .. }),
            ),
            Part::Media => out_of_an_iso(flags, cells),
            Part::Rendered => rendered(flags, cells),
        };
    }
    Ok(text)
}

/// One measurement as a line of progress.
pub fn line(cell: &Cell) -> String {
    let rate = match cell.work {
        Work::Http { .. } | Work::Image { .. } | Work::Packages { .. } | Work::Tftp { .. } => {
            format!("{:.1} MiB/s", cell.rate / MEBIBYTE)
        }
        Work::Scripts { .. } | Work::Files { .. } | Work::Installs { .. } => {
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

fn transfers(title: &str, flags: &Flags, cells: &[Cell], chosen: impl Fn(Work) -> bool) -> String {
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
                    rates(Kind::Muster),
                    rates(kind).filter(|_| kind != Kind::Muster)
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

fn out_of_an_iso(flags: &Flags, cells: &[Cell]) -> String {
    let how = "out of an ISO (nginx: unpacked), on kept connections";
    let image = format!("A file of {} MiB {how}", flags.mebibytes);
    let packages = format!("{} packages of {} {how}", flags.packages, media::SIZES);
    let image = transfers(&image, flags, cells, |work| {
        matches!(work, Work::Image { .. })
    });
    let packages = transfers(&packages, flags, cells, |work| {
        matches!(work, Work::Packages { .. })
    });
    format!("{image}\n{packages}")
}

fn rendered(flags: &Flags, cells: &[Cell]) -> String {
    let clients = flags.booting;
    let works = [
        ("scripts of a Debian install", Work::Installs { clients }),
        ("small scripts", Work::Scripts { clients }),
        ("rendered files", Work::Files { clients }),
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
                    rates(Kind::Muster),
                    rates(kind).filter(|_| kind != Kind::Muster)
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

fn who(work: Work) -> String {
    let plural = |clients| if clients == 1 { "client" } else { "clients" };
    match work {
        Work::Tftp { clients, window } => {
            format!("{clients} {}, window {window}", plural(clients))
        }
        Work::Http { clients }
        | Work::Image { clients }
        | Work::Packages { clients }
        | Work::Scripts { clients }
        | Work::Files { clients }
        | Work::Installs { clients } => {
            format!("{clients} {}", plural(clients))
        }
    }
}

fn of(cells: &[Cell], kind: Kind, work: Work) -> impl Iterator<Item = &Cell> {
    let same = move |cell: &&Cell| cell.kind == kind && cell.work == work;
    cells.iter().filter(same)
}
