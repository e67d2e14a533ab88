//! A user with a home directory and a terminal, and the sites that this user logs in to.

use std::fs;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use super::{NodeProcess, Operator, muster, said, serve, started};

pub const PASSWORD: &str = "correct-horse";

const PATIENCE: Duration = Duration::from_secs(60);

pub fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !is_so() {
        assert!(Instant::now() < deadline, "waited in vain for {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// A cluster of one node, with a machine `NAME-1`.
pub struct WorkstationSite {
    pub node: Option<NodeProcess>,
    pub dir: PathBuf,
    pub url: String,
    pub record: Value,
    /// The arguments by which a script logs in.
    pub login: String,
}

pub struct Workstation(TempDir);

impl Workstation {
    pub fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Starts a site whose data directory is `name` in the home directory.
    pub fn site(&self, name: &str) -> WorkstationSite {
        self.site_by(name, serve(&self.path(name)).arg("--found"))
    }

    /// The same with the last released version.
    pub fn old_site(&self, name: &str) -> WorkstationSite {
        let mut old = self.old_program();
        old.args(serve(&self.path(name)).get_args()).arg("--found");
        self.site_by(name, old.stdout(Stdio::null()).stderr(Stdio::null()))
    }

    /// The program of the last released version.
    pub fn old_program(&self) -> Command {
        let script = "../deploy/build/previous.sh";
        let kept = Command::new(script).arg("--kept").output().unwrap();
        assert!(kept.status.success(), "{}", said(&kept));
        self.program(said(&kept).trim())
    }

    pub fn site_by(&self, name: &str, command: &mut Command) -> WorkstationSite {
        let dir = self.path(name);
        let node = Some(started(command, &dir));
        fs::write(self.path("password"), PASSWORD).unwrap();
        self.done(&format!(
            "--data-dir {name} users passwd --password-file password"
        ));
        let operator = Operator::of(&dir);
        operator.apply(&format!(
            "{{kind: machine, name: {name}-1, macs: ['52:54:00:00:00:01']}}"
        ));
        let record: Value = serde_json::from_str(&operator.done(&["nodes", "get", "n1"])).unwrap();
        let url = format!("https://127.0.0.1:{}", record["api_port"]);
        let login = format!("login {url} --ca-file {name}/ca.pem --password-file password");
        WorkstationSite {
            node,
            dir,
            url,
            record,
            login,
        }
    }

    /// Any program, in the home directory and with `muster` on its path.
    pub fn program(&self, name: &str) -> Command {
        let muster = muster();
        let bin = Path::new(muster.get_program()).parent().unwrap();
        let path = format!("{}:{}", bin.display(), std::env::var("PATH").unwrap());
        let mut command = Command::new(name);
        command
            .env_clear()
            .env("PATH", path)
            .env("HOME", self.0.path())
            .current_dir(self.0.path());
        command
    }

    /// `muster` with the words of a line, which may begin with variables.
    pub fn command(&self, line: &str) -> Command {
        let mut command = self.program("muster");
        let mut words = line.split_whitespace().peekable();
        while let Some(variable) = words.next_if(|word| word.starts_with(char::is_uppercase)) {
            command.envs(variable.split_once('='));
        }
        command.args(words);
        command
    }

    /// Checks the exit code of a line, and a part of what it says.
    pub fn check(&self, line: &str, code: i32, part: &str) -> String {
        let output = self.command(line).output().unwrap();
        let text = said(&output);
        assert_eq!(output.status.code(), Some(code), "{line}: {text}");
        assert!(text.contains(part), "{line}: no {part:?} in {text}");
        text
    }

    pub fn done(&self, line: &str) -> String {
        self.check(line, 0, "")
    }

    /// Runs a shell command on a pseudo-terminal.
    pub fn terminal(&self, line: &str) -> Terminal {
        let mut script = self.program("script");
        script.args([
            "-qec",
            &format!("tty >tty; stty cols 300 rows 50; exec {line}"),
            "/dev/null",
        ]);
        let mut child = script
            .env("TERM", "dumb")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let screen = std::io::BufReader::new(child.stdout.take().unwrap());
        let (sender, output) = channel();
        std::thread::spawn(move || {
            screen
                .bytes()
                .map_while(Result::ok)
                .try_for_each(|byte| sender.send(byte))
        });
        Terminal {
            process: NodeProcess(child),
            output,
            tty: self.path("tty"),
        }
    }
}

pub struct Terminal {
    process: NodeProcess,
    output: Receiver<u8>,
    /// The file with the path of the device.
    tty: PathBuf,
}

impl Terminal {
    /// Waits for a text, and returns what was shown up to there.
    pub fn shows(&self, text: &str) -> String {
        let mut shown = String::new();
        while !shown.ends_with(text) {
            match self.output.recv_timeout(PATIENCE) {
                Ok(byte) => shown.push(byte.into()),
                Err(_) => panic!("no {text:?} in {shown:?}"),
            }
        }
        shown
    }

    pub fn press(&mut self, keys: &str) {
        let keyboard = self.process.0.stdin.as_mut().unwrap();
        keyboard.write_all(keys.as_bytes()).unwrap();
    }

    /// Types a line once the terminal hides what is typed.
    pub fn enter_hidden(&mut self, secret: &str) {
        let device = fs::read_to_string(&self.tty).unwrap();
        until("a terminal without echo", || {
            let settings = Command::new("stty")
                .args(["-F", device.trim()])
                .output()
                .unwrap();
            said(&settings).split_whitespace().any(|it| it == "-echo")
        });
        self.press(&format!("{secret}\n"));
    }

    pub fn exit_code(mut self) -> i32 {
        let _keyboard = self.process.0.stdin.take();
        self.process.0.wait().unwrap().code().unwrap()
    }
}
